# A patch for the StatefulSet: its pods start with their volumes and settings, but without musterd. They never become ready.
spec:
  template:
    spec:
      containers:
        - name: muster
          command: [sh, -c, "trap exit TERM; sleep infinity & wait"]
          livenessProbe: null
          startupProbe: null
