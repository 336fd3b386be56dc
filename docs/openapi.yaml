openapi: 3.1.0
info:
  title: muster
  version: "1"
  summary: The HTTP API on the client port of a member.
  description: |
    etcd's v2 API, muster's additions under `/muster/v1`, and the part of Consul's API that reads services and keys.
    api-v2.md, api-muster.md and consul.md explain them with examples. Ignore fields that you do not know: later releases may add some.

    - A key in a path has no leading slash. Its other slashes may be sent as they are, or as `%2F`.
    - PUT and POST under `/v2/keys` and `/mod` also take their parameters as a form. This document offers no body for them, because some
      generated clients send every body as JSON. Like etcd, muster ignores such a body, and would write an empty value.
    - While a member loads its data, it answers most routes with status 500 and error 301.
    - A write that a browser sends from an origin that `--cors` does not list gets status 403.
    - Consul's other routes, and writes to `/v1/kv`, answer with status 501.
  license: { name: Apache-2.0, identifier: Apache-2.0 }
servers:
  - url: http://127.0.0.1:2379
security: [{}, { basic: [] }, { token: [] }, { certificate: [] }]
tags:
  - { name: keys, description: "Read, write and watch keys." }
  - { name: changes, description: "Transactions, streams of events and the history." }
  - { name: members, description: The members of the cluster. }
  - { name: auth, description: "Users and roles. With authentication enabled, most of these need root." }
  - { name: monitoring, description: "Health, status and statistics. They need no login." }
  - { name: backup, description: "Exports, snapshots and migration. With authentication enabled, they need root." }
  - { name: consul, description: "Registered services and keys, in the shapes of Consul's API." }
  - { name: legacy, description: Routes of etcd 0.4. Served only with `--legacy-endpoints`. }

paths:
  /v2/keys/{key}:
    parameters: [{ $ref: "#/components/parameters/key" }]
    get:
      tags: [keys]
      operationId: getKey
      summary: Read a key, list a directory, or wait for a change
      parameters:
        - { $ref: "#/components/parameters/recursive" }
        - { name: sorted, in: query, description: Sort each directory by key., schema: { type: boolean } }
        - {
            name: queueTicket,
            in: query,
            description: "Of in-order keys, list only the first, the one before this number, and this one. Not in etcd.",
            schema: { type: integer, minimum: 0 },
          }
        - { $ref: "#/components/parameters/quorum" }
        - {
            name: wait,
            in: query,
            description: Wait for a change. Ignored beside `quorum=true`.,
            schema: { type: boolean },
          }
        - { $ref: "#/components/parameters/waitIndex" }
        - {
            name: stream,
            in: query,
            description: "With `wait`, send every change as a line of JSON, not only the first.",
            schema: { type: boolean },
          }
      responses:
        "200": { $ref: "#/components/responses/Event" }
        "400": { $ref: "#/components/responses/KeyError" }
        "401": { $ref: "#/components/responses/KeyError" }
        "404": { $ref: "#/components/responses/KeyError" }
        "500": { $ref: "#/components/responses/KeyError" }
    head:
      tags: [keys]
      operationId: headKey
      summary: Check whether a key exists
      responses:
        "200":
          description: It exists.
          headers:
            X-Etcd-Cluster-Id: { $ref: "#/components/headers/ClusterId" }
            X-Etcd-Index: { $ref: "#/components/headers/Index" }
            X-Raft-Index: { $ref: "#/components/headers/RaftIndex" }
            X-Raft-Term: { $ref: "#/components/headers/RaftTerm" }
        "400": { description: A part of the path is not a directory. }
        "401": { description: The login is wrong or lacks the permission. }
        "404": { description: It does not exist. }
    put:
      tags: [keys]
      operationId: putKey
      summary: Write a key, refresh its TTL, or create a directory
      description: |
        The parameters go into the query, and a request's line and headers may have 64 KiB together. Write a larger value with
        `POST /muster/v1/txn`. Do the same for a secret if a proxy on the way logs URLs.
      parameters:
        - { $ref: "#/components/parameters/value" }
        - { $ref: "#/components/parameters/ttl" }
        - { $ref: "#/components/parameters/dir" }
        - {
            name: refresh,
            in: query,
            description: "Change only the TTL, and wake no watcher.",
            schema: { type: boolean },
          }
        - { name: prevExist, in: query, description: "The key must exist, or must not.", schema: { type: boolean } }
        - { $ref: "#/components/parameters/prevValue" }
        - { $ref: "#/components/parameters/prevIndex" }
        - { $ref: "#/components/parameters/noValueOnSuccess" }
      responses:
        "200": { $ref: "#/components/responses/Event" }
        "201": { $ref: "#/components/responses/Event" }
        "400": { $ref: "#/components/responses/KeyError" }
        "401": { $ref: "#/components/responses/KeyError" }
        "403": { $ref: "#/components/responses/KeyError" }
        "404": { $ref: "#/components/responses/KeyError" }
        "412": { $ref: "#/components/responses/KeyError" }
        "500": { $ref: "#/components/responses/KeyError" }
    post:
      tags: [keys]
      operationId: appendKey
      summary: Create a key in this directory, named after the new index
      parameters:
        - { $ref: "#/components/parameters/value" }
        - { $ref: "#/components/parameters/ttl" }
        - { $ref: "#/components/parameters/dir" }
        - { $ref: "#/components/parameters/noValueOnSuccess" }
      responses:
        "201": { $ref: "#/components/responses/Event" }
        "400": { $ref: "#/components/responses/KeyError" }
        "401": { $ref: "#/components/responses/KeyError" }
        "500": { $ref: "#/components/responses/KeyError" }
    delete:
      tags: [keys]
      operationId: deleteKey
      summary: Delete a key or a directory
      parameters:
        - { name: dir, in: query, description: Allow an empty directory to be deleted., schema: { type: boolean } }
        - { $ref: "#/components/parameters/recursive" }
        - { $ref: "#/components/parameters/prevValue" }
        - { $ref: "#/components/parameters/prevIndex" }
      responses:
        "200": { $ref: "#/components/responses/Event" }
        "400": { $ref: "#/components/responses/KeyError" }
        "401": { $ref: "#/components/responses/KeyError" }
        "403": { $ref: "#/components/responses/KeyError" }
        "404": { $ref: "#/components/responses/KeyError" }
        "412": { $ref: "#/components/responses/KeyError" }
        "500": { $ref: "#/components/responses/KeyError" }

  /v2/members:
    get:
      tags: [members]
      operationId: listMembers
      summary: List the members
      responses:
        "200":
          description: All members.
          content: { application/json: { schema: { $ref: "#/components/schemas/MemberList" } } }
    post:
      tags: [members]
      operationId: addMember
      summary: Add a member
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/PeerUrls" } } }
      responses:
        "201":
          description: The new member. It has no name until it starts.
          content: { application/json: { schema: { $ref: "#/components/schemas/Member" } } }
        "400": { $ref: "#/components/responses/Refusal" }
        "401": { $ref: "#/components/responses/Refusal" }
        "409": { $ref: "#/components/responses/Refusal" }
        "413": { $ref: "#/components/responses/Refusal" }
        "415": { $ref: "#/components/responses/Refusal" }
        "500": { $ref: "#/components/responses/Refusal" }
        "503": { $ref: "#/components/responses/Refusal" }
  /v2/members/leader:
    get:
      tags: [members]
      operationId: getLeader
      summary: Show the leader
      responses:
        "200":
          description: The member that leads.
          content: { application/json: { schema: { $ref: "#/components/schemas/Member" } } }
        "503": { $ref: "#/components/responses/Refusal" }
  /v2/members/{id}:
    parameters:
      - { name: id, in: path, required: true, schema: { $ref: "#/components/schemas/Id" } }
    put:
      tags: [members]
      operationId: updateMember
      summary: Change the peer URLs of a member
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/PeerUrls" } } }
      responses:
        "204": { description: Changed. }
        "400": { $ref: "#/components/responses/Refusal" }
        "401": { $ref: "#/components/responses/Refusal" }
        "404": { $ref: "#/components/responses/Refusal" }
        "409": { $ref: "#/components/responses/Refusal" }
        "413": { $ref: "#/components/responses/Refusal" }
        "415": { $ref: "#/components/responses/Refusal" }
        "500": { $ref: "#/components/responses/Refusal" }
        "503": { $ref: "#/components/responses/Refusal" }
    delete:
      tags: [members]
      operationId: removeMember
      summary: Remove a member
      responses:
        "204": { description: Removed. }
        "401": { $ref: "#/components/responses/Refusal" }
        "404": { $ref: "#/components/responses/Refusal" }
        "410": { $ref: "#/components/responses/Refusal" }
        "500": { $ref: "#/components/responses/Refusal" }
        "503": { $ref: "#/components/responses/Refusal" }
  /v2/machines:
    get:
      tags: [members]
      operationId: listClientUrls
      summary: List the client URLs, separated by a comma and a space
      responses:
        "200": { $ref: "#/components/responses/Text" }

  /v2/auth/enable:
    get:
      tags: [auth]
      operationId: getAuth
      summary: Ask whether authentication is enabled
      responses:
        "200":
          description: Anybody may ask.
          content: { application/json: { schema: { $ref: "#/components/schemas/AuthState" } } }
    put:
      tags: [auth]
      operationId: enableAuth
      summary: Enable authentication
      description: The user `root` must exist. Guests may go on reading and writing every key until you change the role `guest`.
      responses:
        "200": { description: Enabled. }
        "401": { $ref: "#/components/responses/Refusal" }
        "409": { $ref: "#/components/responses/Refusal" }
        "500": { $ref: "#/components/responses/Refusal" }
        "503": { $ref: "#/components/responses/Refusal" }
    delete:
      tags: [auth]
      operationId: disableAuth
      summary: Disable authentication
      responses:
        "200": { description: Disabled. }
        "401": { $ref: "#/components/responses/Refusal" }
        "409": { $ref: "#/components/responses/Refusal" }
        "500": { $ref: "#/components/responses/Refusal" }
        "503": { $ref: "#/components/responses/Refusal" }
  /v2/auth/users:
    get:
      tags: [auth]
      operationId: listUsers
      summary: List the users
      responses:
        "200":
          description: All users.
          content: { application/json: { schema: { $ref: "#/components/schemas/UserList" } } }
        "401": { $ref: "#/components/responses/Refusal" }
        "503": { $ref: "#/components/responses/Refusal" }
  /v2/auth/users/{name}:
    parameters: [{ $ref: "#/components/parameters/name" }]
    get:
      tags: [auth]
      operationId: getUser
      summary: Show a user
      responses:
        "200":
          description: The user with its roles.
          content: { application/json: { schema: { $ref: "#/components/schemas/User" } } }
        "401": { $ref: "#/components/responses/Refusal" }
        "404": { $ref: "#/components/responses/Refusal" }
        "503": { $ref: "#/components/responses/Refusal" }
    put:
      tags: [auth]
      operationId: putUser
      summary: Create or change a user
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/UserChange" } } }
      responses:
        "200":
          description: Changed, or created with `roles`.
          content: { application/json: { schema: { $ref: "#/components/schemas/ChangedUser" } } }
        "201":
          description: Created.
          content: { application/json: { schema: { $ref: "#/components/schemas/ChangedUser" } } }
        "400": { $ref: "#/components/responses/Refusal" }
        "401": { $ref: "#/components/responses/Refusal" }
        "403": { $ref: "#/components/responses/Refusal" }
        "404": { $ref: "#/components/responses/Refusal" }
        "409": { $ref: "#/components/responses/Refusal" }
        "413": { $ref: "#/components/responses/Refusal" }
        "500": { $ref: "#/components/responses/Refusal" }
        "503": { $ref: "#/components/responses/Refusal" }
    delete:
      tags: [auth]
      operationId: deleteUser
      summary: Delete a user
      responses:
        "200": { description: Deleted. }
        "401": { $ref: "#/components/responses/Refusal" }
        "403": { $ref: "#/components/responses/Refusal" }
        "404": { $ref: "#/components/responses/Refusal" }
        "500": { $ref: "#/components/responses/Refusal" }
        "503": { $ref: "#/components/responses/Refusal" }
  /v2/auth/roles:
    get:
      tags: [auth]
      operationId: listRoles
      summary: List the roles
      responses:
        "200":
          description: All roles.
          content: { application/json: { schema: { $ref: "#/components/schemas/RoleList" } } }
        "401": { $ref: "#/components/responses/Refusal" }
        "503": { $ref: "#/components/responses/Refusal" }
  /v2/auth/roles/{name}:
    parameters: [{ $ref: "#/components/parameters/name" }]
    get:
      tags: [auth]
      operationId: getRole
      summary: Show a role
      responses:
        "200":
          description: The role.
          content: { application/json: { schema: { $ref: "#/components/schemas/Role" } } }
        "401": { $ref: "#/components/responses/Refusal" }
        "404": { $ref: "#/components/responses/Refusal" }
        "503": { $ref: "#/components/responses/Refusal" }
    put:
      tags: [auth]
      operationId: putRole
      summary: Create a role with `permissions`, or change it with `grant` and `revoke`
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/Role" } } }
      responses:
        "200":
          description: Changed.
          content: { application/json: { schema: { $ref: "#/components/schemas/Role" } } }
        "201":
          description: Created.
          content: { application/json: { schema: { $ref: "#/components/schemas/Role" } } }
        "400": { $ref: "#/components/responses/Refusal" }
        "401": { $ref: "#/components/responses/Refusal" }
        "403": { $ref: "#/components/responses/Refusal" }
        "404": { $ref: "#/components/responses/Refusal" }
        "409": { $ref: "#/components/responses/Refusal" }
        "413": { $ref: "#/components/responses/Refusal" }
        "500": { $ref: "#/components/responses/Refusal" }
        "503": { $ref: "#/components/responses/Refusal" }
    delete:
      tags: [auth]
      operationId: deleteRole
      summary: Delete a role
      responses:
        "200": { description: Deleted. }
        "401": { $ref: "#/components/responses/Refusal" }
        "403": { $ref: "#/components/responses/Refusal" }
        "404": { $ref: "#/components/responses/Refusal" }
        "500": { $ref: "#/components/responses/Refusal" }
        "503": { $ref: "#/components/responses/Refusal" }

  /v2/stats/self:
    get:
      tags: [monitoring]
      operationId: getSelfStats
      summary: Show the role and Raft traffic of this member
      responses:
        "200":
          description: The statistics.
          content: { application/json: { schema: { $ref: "#/components/schemas/SelfStats" } } }
  /v2/stats/leader:
    get:
      tags: [monitoring]
      operationId: getLeaderStats
      summary: Show the leader's view of its followers
      responses:
        "200":
          description: The statistics.
          content: { application/json: { schema: { $ref: "#/components/schemas/LeaderStats" } } }
        "403":
          description: This member does not lead.
          content: { application/json: { schema: { $ref: "#/components/schemas/Message" } } }
  /v2/stats/store:
    get:
      tags: [monitoring]
      operationId: getStoreStats
      summary: Count the operations on keys
      responses:
        "200":
          description: The statistics.
          content: { application/json: { schema: { $ref: "#/components/schemas/StoreStats" } } }
  /health:
    get:
      tags: [monitoring]
      operationId: getHealth
      summary: Ask whether this member is healthy
      responses:
        "200":
          description: Healthy. The body is JSON, sent as text as etcd does.
          content: { text/plain: { schema: { $ref: "#/components/schemas/Health" } } }
        "503":
          description: No majority answers, the member has an alarm, or it is loading.
          content:
            text/plain: { schema: { $ref: "#/components/schemas/Health" } }
            application/json: { schema: { $ref: "#/components/schemas/Health" } }
  /version:
    get:
      tags: [monitoring]
      operationId: getVersion
      summary: Show which etcd's API is served
      responses:
        "200":
          description: Always the same.
          content: { application/json: { schema: { $ref: "#/components/schemas/Version" } } }
  /metrics:
    get:
      tags: [monitoring]
      operationId: getMetrics
      summary: Get the metrics in the text format of Prometheus
      responses:
        "200": { $ref: "#/components/responses/Text" }
        "500": { $ref: "#/components/responses/Text" }
  /debug/vars:
    get:
      tags: [monitoring]
      operationId: getDebugVars
      summary: Show the command line, memory and Raft state
      responses:
        "200":
          description: The variables.
          content: { application/json: { schema: { $ref: "#/components/schemas/DebugVars" } } }
        "401": { $ref: "#/components/responses/Refusal" }
  /config/local/log:
    put:
      tags: [monitoring]
      operationId: setLogLevel
      summary: Set the log level of this member until it restarts
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/LogLevel" } } }
      responses:
        "204": { description: Set. }
        "400": { $ref: "#/components/responses/Refusal" }
        "401": { $ref: "#/components/responses/Refusal" }

  # Begin of generated paths. Change the schema of the route, and run `npm run fix`.
  /muster/v1/txn:
    post:
      tags:
        - changes
      operationId: transact
      summary: Make several changes, or none
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/Transaction"
      responses:
        "200":
          description: All changes were made.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Committed"
          headers:
            X-Etcd-Cluster-Id:
              $ref: "#/components/headers/ClusterId"
            X-Etcd-Index:
              $ref: "#/components/headers/Index"
            X-Raft-Index:
              $ref: "#/components/headers/RaftIndex"
            X-Raft-Term:
              $ref: "#/components/headers/RaftTerm"
        "400":
          $ref: "#/components/responses/KeyError"
        "401":
          $ref: "#/components/responses/KeyError"
        "403":
          $ref: "#/components/responses/KeyError"
        "404":
          $ref: "#/components/responses/KeyError"
        "409":
          $ref: "#/components/responses/KeyError"
        "412":
          $ref: "#/components/responses/KeyError"
        "413":
          $ref: "#/components/responses/KeyError"
        "500":
          $ref: "#/components/responses/KeyError"
  /muster/v1/renew:
    post:
      tags:
        - changes
      operationId: renew
      summary: Renew the TTLs of many keys
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/Renewal"
      responses:
        "200":
          description: All keys that are not named in `failed` were renewed.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Renewed"
          headers:
            X-Etcd-Cluster-Id:
              $ref: "#/components/headers/ClusterId"
            X-Etcd-Index:
              $ref: "#/components/headers/Index"
            X-Raft-Index:
              $ref: "#/components/headers/RaftIndex"
            X-Raft-Term:
              $ref: "#/components/headers/RaftTerm"
        "400":
          $ref: "#/components/responses/KeyError"
        "401":
          $ref: "#/components/responses/KeyError"
        "409":
          $ref: "#/components/responses/KeyError"
        "413":
          $ref: "#/components/responses/KeyError"
        "500":
          $ref: "#/components/responses/KeyError"
  /muster/v1/events:
    get:
      tags:
        - changes
      operationId: streamEvents
      summary: Stream the changes of many keys
      parameters:
        - name: key
          in: query
          description: What to watch. Repeat it for up to 1000 keys.
          schema:
            type: array
            items:
              type: string
            default:
              - /
        - name: recursive
          in: query
          description: Include everything below the key.
          schema:
            type: boolean
        - name: hidden
          in: query
          description: "With `recursive`: a hidden name, such as `_meta`, whose keys are included. Repeat it for up to 8 names."
          schema:
            type: array
            items:
              type: string
              pattern: ^_[^/]*$
            maxItems: 8
        - name: waitIndex
          in: query
          description: The first index of interest. From now on by default.
          schema:
            type: integer
            minimum: 0
        - name: heartbeatMs
          in: query
          description: A quiet stream sends a line this often.
          schema:
            type: integer
            minimum: 100
            maximum: 60000
            default: 5000
      responses:
        "200":
          description: Lines of JSON, each with this schema.
          content:
            application/x-ndjson:
              schema:
                $ref: "#/components/schemas/EventBatch"
          headers:
            X-Etcd-Cluster-Id:
              $ref: "#/components/headers/ClusterId"
            X-Etcd-Index:
              $ref: "#/components/headers/Index"
            X-Raft-Index:
              $ref: "#/components/headers/RaftIndex"
            X-Raft-Term:
              $ref: "#/components/headers/RaftTerm"
        "400":
          $ref: "#/components/responses/KeyError"
        "401":
          $ref: "#/components/responses/KeyError"
        "500":
          $ref: "#/components/responses/KeyError"
  /muster/v1/history:
    get:
      tags:
        - changes
      operationId: getHistory
      summary: List the changes of a key and below it, newest first
      parameters:
        - name: key
          in: query
          description: The key or directory.
          schema:
            type: string
            default: /
        - name: before
          in: query
          description: Only events with a lower index.
          schema:
            type: integer
            minimum: 1
        - name: limit
          in: query
          description: Events on a page.
          schema:
            type: integer
            minimum: 1
            maximum: 10000
            default: 100
        - name: quorum
          in: query
          description: Include every write that was acknowledged before.
          schema:
            type: boolean
      responses:
        "200":
          description: One page.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/HistoryPage"
          headers:
            X-Etcd-Cluster-Id:
              $ref: "#/components/headers/ClusterId"
            X-Etcd-Index:
              $ref: "#/components/headers/Index"
            X-Raft-Index:
              $ref: "#/components/headers/RaftIndex"
            X-Raft-Term:
              $ref: "#/components/headers/RaftTerm"
        "400":
          $ref: "#/components/responses/KeyError"
        "401":
          $ref: "#/components/responses/KeyError"
        "500":
          $ref: "#/components/responses/KeyError"
  /muster/v1/revert:
    post:
      tags:
        - changes
      operationId: revert
      summary: Take back a change or a transaction
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/Revert"
      responses:
        "200":
          description: The new transaction. With `dryRun`, what it would change.
          content:
            application/json:
              schema:
                anyOf:
                  - $ref: "#/components/schemas/Committed"
                  - $ref: "#/components/schemas/RevertPlan"
          headers:
            X-Etcd-Cluster-Id:
              $ref: "#/components/headers/ClusterId"
            X-Etcd-Index:
              $ref: "#/components/headers/Index"
            X-Raft-Index:
              $ref: "#/components/headers/RaftIndex"
            X-Raft-Term:
              $ref: "#/components/headers/RaftTerm"
        "400":
          $ref: "#/components/responses/KeyError"
        "401":
          $ref: "#/components/responses/KeyError"
        "403":
          $ref: "#/components/responses/KeyError"
        "404":
          $ref: "#/components/responses/KeyError"
        "409":
          $ref: "#/components/responses/KeyError"
        "412":
          $ref: "#/components/responses/KeyError"
        "413":
          $ref: "#/components/responses/KeyError"
        "500":
          $ref: "#/components/responses/KeyError"
  /muster/v1/status:
    get:
      tags:
        - monitoring
      operationId: getStatus
      summary: Describe this member
      parameters:
        - name: digest
          in: query
          description: Add a hash of all keys.
          schema:
            type: boolean
      responses:
        "200":
          description: Its status.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Status"
        "503":
          description: The member is loading, or too many requests wait for a digest.
          content:
            application/json:
              schema:
                anyOf:
                  - $ref: "#/components/schemas/LoadingStatus"
                  - $ref: "#/components/schemas/Message"
  /muster/v1/cluster:
    get:
      tags:
        - monitoring
      operationId: getCluster
      summary: Describe all members
      parameters:
        - name: since
          in: query
          description: Add the metrics sampled after this time, in milliseconds since 1970.
          schema:
            type: number
      responses:
        "200":
          description: The cluster as this member sees it.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Cluster"
        "400":
          $ref: "#/components/responses/Refusal"
  /muster/v1/refused-registrations:
    get:
      tags:
        - monitoring
      operationId: getRefusedRegistrations
      summary: List the Consul registrations that members have refused
      responses:
        "200":
          description: The attempts at all members that answer.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/RefusedRegistrations"
        "401":
          $ref: "#/components/responses/Refusal"
        "503":
          $ref: "#/components/responses/Refusal"
  /muster/v1/leader:
    post:
      tags:
        - members
      operationId: transferLeadership
      summary: Make another member the leader
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/LeaderTransfer"
      responses:
        "200":
          description: Another member leads now.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/NewLeader"
        "400":
          $ref: "#/components/responses/Refusal"
        "401":
          $ref: "#/components/responses/Refusal"
        "409":
          $ref: "#/components/responses/Refusal"
        "413":
          $ref: "#/components/responses/Refusal"
        "415":
          $ref: "#/components/responses/Refusal"
        "503":
          $ref: "#/components/responses/Refusal"
  /muster/v1/folder/generation:
    get:
      tags:
        - members
      operationId: getFolderGeneration
      summary: Tell the generation of this member's folder
      responses:
        "200":
          description: The folder that the member has accepted.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/FolderGeneration"
  /muster/v1/folder:
    get:
      tags:
        - members
      operationId: getFolder
      summary: Read this member's folder, without its keys
      responses:
        "200":
          description: The accepted files.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Folder"
        "401":
          $ref: "#/components/responses/Refusal"
  /muster/v1/clients:
    get:
      tags:
        - monitoring
      operationId: getClients
      summary: List the busiest and the refused clients
      responses:
        "200":
          description: The clients of this member.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Clients"
        "401":
          $ref: "#/components/responses/Refusal"
        "503":
          $ref: "#/components/responses/Refusal"
  /muster/v1/export:
    get:
      tags:
        - backup
      operationId: exportKeys
      summary: List keys recursively, hidden ones too
      parameters:
        - name: path
          in: query
          description: The key or directory.
          schema:
            type: string
            default: /
      responses:
        "200":
          description: As a recursive GET.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Event"
          headers:
            X-Etcd-Cluster-Id:
              $ref: "#/components/headers/ClusterId"
            X-Etcd-Index:
              $ref: "#/components/headers/Index"
            X-Raft-Index:
              $ref: "#/components/headers/RaftIndex"
            X-Raft-Term:
              $ref: "#/components/headers/RaftTerm"
        "400":
          $ref: "#/components/responses/KeyError"
        "401":
          $ref: "#/components/responses/Refusal"
        "404":
          $ref: "#/components/responses/KeyError"
        "503":
          $ref: "#/components/responses/Refusal"
  /muster/v1/snapshot:
    get:
      tags:
        - backup
      operationId: getSnapshot
      summary: Download a backup
      parameters:
        - name: quorum
          in: query
          description: With `false`, save what this member has, also without a majority.
          schema:
            type: boolean
            default: true
      responses:
        "200":
          description: The file that `muster snapshot restore` reads.
          content:
            application/octet-stream:
              schema:
                $ref: "#/components/schemas/Bytes"
          headers:
            X-Etcd-Cluster-Id:
              $ref: "#/components/headers/ClusterId"
            X-Etcd-Index:
              $ref: "#/components/headers/Index"
            X-Raft-Index:
              $ref: "#/components/headers/RaftIndex"
            X-Raft-Term:
              $ref: "#/components/headers/RaftTerm"
        "401":
          $ref: "#/components/responses/Refusal"
        "500":
          description: No majority answers (error 300), or the data cannot be read.
          content:
            application/json:
              schema:
                anyOf:
                  - $ref: "#/components/schemas/KeyError"
                  - $ref: "#/components/schemas/Message"
        "503":
          $ref: "#/components/responses/Refusal"
  /muster/v1/index:
    post:
      tags:
        - backup
      operationId: raiseIndex
      summary: Raise the index of the keys
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/IndexChange"
      responses:
        "200":
          description: Where the index stands now.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/NewIndex"
          headers:
            X-Etcd-Cluster-Id:
              $ref: "#/components/headers/ClusterId"
            X-Etcd-Index:
              $ref: "#/components/headers/Index"
            X-Raft-Index:
              $ref: "#/components/headers/RaftIndex"
            X-Raft-Term:
              $ref: "#/components/headers/RaftTerm"
        "400":
          $ref: "#/components/responses/Refusal"
        "401":
          $ref: "#/components/responses/Refusal"
        "409":
          $ref: "#/components/responses/Refusal"
        "413":
          $ref: "#/components/responses/Refusal"
        "415":
          $ref: "#/components/responses/Refusal"
        "500":
          $ref: "#/components/responses/KeyError"
        "503":
          $ref: "#/components/responses/Refusal"
  /muster/v1/user:
    get:
      tags:
        - auth
      operationId: getCurrentUser
      summary: Show who you are logged in as
      responses:
        "200":
          description: Your user and its roles.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/CurrentUser"
        "401":
          $ref: "#/components/responses/Refusal"
        "503":
          $ref: "#/components/responses/Refusal"
  /muster/v1/user/password:
    put:
      tags:
        - auth
      operationId: changeOwnPassword
      summary: Change your own password
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/PasswordChange"
      responses:
        "200":
          description: The new password takes effect immediately.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Message"
        "400":
          $ref: "#/components/responses/Refusal"
        "401":
          $ref: "#/components/responses/Refusal"
        "403":
          $ref: "#/components/responses/Refusal"
        "409":
          $ref: "#/components/responses/Refusal"
        "413":
          $ref: "#/components/responses/Refusal"
        "500":
          $ref: "#/components/responses/Refusal"
        "503":
          $ref: "#/components/responses/Refusal"
  /muster/v1/tokens:
    get:
      tags:
        - auth
      operationId: listTokens
      summary: List tokens
      parameters:
        - name: user
          in: query
          description: Only those of this user.
          schema:
            type: string
      responses:
        "200":
          description: The oldest first.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Tokens"
        "401":
          $ref: "#/components/responses/Refusal"
        "500":
          $ref: "#/components/responses/Refusal"
        "503":
          $ref: "#/components/responses/Refusal"
    post:
      tags:
        - auth
      operationId: addToken
      summary: Make a token for a user
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/TokenRequest"
      responses:
        "201":
          description: The only answer that has the token itself.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Token"
        "400":
          $ref: "#/components/responses/Refusal"
        "401":
          $ref: "#/components/responses/Refusal"
        "403":
          $ref: "#/components/responses/Refusal"
        "404":
          $ref: "#/components/responses/Refusal"
        "409":
          $ref: "#/components/responses/Refusal"
        "413":
          $ref: "#/components/responses/Refusal"
        "500":
          $ref: "#/components/responses/Refusal"
        "503":
          $ref: "#/components/responses/Refusal"
  /muster/v1/tokens/{id}:
    delete:
      tags:
        - auth
      operationId: revokeToken
      summary: Revoke a token
      parameters:
        - name: id
          in: path
          required: true
          description: As the list shows it.
          schema:
            type: string
      responses:
        "200":
          description: What it was.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Token"
        "401":
          $ref: "#/components/responses/Refusal"
        "404":
          $ref: "#/components/responses/Refusal"
        "409":
          $ref: "#/components/responses/Refusal"
        "500":
          $ref: "#/components/responses/Refusal"
        "503":
          $ref: "#/components/responses/Refusal"
  /muster/v1/access:
    post:
      tags:
        - auth
      operationId: applyAccess
      summary: Set many users and roles at once
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/AccessRequest"
      responses:
        "200":
          description: What has changed, or would.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/AccessChanges"
        "400":
          $ref: "#/components/responses/Refusal"
        "401":
          $ref: "#/components/responses/Refusal"
        "403":
          $ref: "#/components/responses/Refusal"
        "409":
          $ref: "#/components/responses/Refusal"
        "412":
          $ref: "#/components/responses/Refusal"
        "413":
          $ref: "#/components/responses/Refusal"
        "500":
          $ref: "#/components/responses/Refusal"
        "503":
          $ref: "#/components/responses/Refusal"
  /muster/v1/purge:
    post:
      tags:
        - auth
      operationId: purgeHistory
      summary: Remove the old values of a key from the history
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: "#/components/schemas/PurgeRequest"
      responses:
        "200":
          description: The history has no change of it up to this index.
          content:
            application/json:
              schema:
                $ref: "#/components/schemas/Purged"
        "400":
          $ref: "#/components/responses/Refusal"
        "401":
          $ref: "#/components/responses/Refusal"
        "409":
          $ref: "#/components/responses/Refusal"
        "413":
          $ref: "#/components/responses/Refusal"
        "500":
          $ref: "#/components/responses/Refusal"
        "503":
          $ref: "#/components/responses/Refusal"
  # End of generated paths.

  /v1/catalog/services:
    get:
      tags: [consul]
      operationId: consulServices
      summary: List the services that have an instance, with their tags
      security: [{}, { basic: [] }, { certificate: [] }, { consulToken: [] }, { consulBearer: [] }]
      parameters:
        - { $ref: "#/components/parameters/index" }
        - { $ref: "#/components/parameters/wait" }
        - { $ref: "#/components/parameters/stale" }
        - { $ref: "#/components/parameters/consistent" }
        - { $ref: "#/components/parameters/max_stale" }
        - { $ref: "#/components/parameters/cached" }
        - { $ref: "#/components/parameters/filter" }
        - { $ref: "#/components/parameters/near" }
        - { $ref: "#/components/parameters/token" }
        - { $ref: "#/components/parameters/dc" }
        - { $ref: "#/components/parameters/pretty" }
      responses:
        "200":
          description: What you may read of the catalog.
          headers:
            X-Consul-Index: { $ref: "#/components/headers/ConsulIndex" }
            X-Consul-Effective-Consistency: { $ref: "#/components/headers/ConsulConsistency" }
          content:
            {
              application/json:
                { schema: { type: object, additionalProperties: { $ref: "#/components/schemas/Names" } } },
            }
        "400": { $ref: "#/components/responses/Text" }
        "403": { $ref: "#/components/responses/Text" }
        "429": { $ref: "#/components/responses/Text" }
        "500": { $ref: "#/components/responses/Text" }
        "503": { $ref: "#/components/responses/Text" }
  /v1/catalog/nodes:
    get:
      tags: [consul]
      operationId: consulNodes
      summary: List the machines that have an instance
      security: [{}, { basic: [] }, { certificate: [] }, { consulToken: [] }, { consulBearer: [] }]
      parameters:
        - { $ref: "#/components/parameters/index" }
        - { $ref: "#/components/parameters/wait" }
        - { $ref: "#/components/parameters/stale" }
        - { $ref: "#/components/parameters/consistent" }
        - { $ref: "#/components/parameters/max_stale" }
        - { $ref: "#/components/parameters/cached" }
        - { $ref: "#/components/parameters/filter" }
        - { $ref: "#/components/parameters/near" }
        - { $ref: "#/components/parameters/token" }
        - { $ref: "#/components/parameters/dc" }
        - { $ref: "#/components/parameters/pretty" }
      responses:
        "200":
          description: What you may read of the catalog.
          headers:
            X-Consul-Index: { $ref: "#/components/headers/ConsulIndex" }
            X-Consul-Effective-Consistency: { $ref: "#/components/headers/ConsulConsistency" }
          content: { application/json: { schema: { type: array, items: { $ref: "#/components/schemas/ConsulNode" } } } }
        "400": { $ref: "#/components/responses/Text" }
        "403": { $ref: "#/components/responses/Text" }
        "429": { $ref: "#/components/responses/Text" }
        "500": { $ref: "#/components/responses/Text" }
        "503": { $ref: "#/components/responses/Text" }
  /v1/catalog/service/{name}:
    get:
      tags: [consul]
      operationId: consulCatalogService
      summary: List the instances of a service, healthy or not
      security: [{}, { basic: [] }, { certificate: [] }, { consulToken: [] }, { consulBearer: [] }]
      parameters:
        - { $ref: "#/components/parameters/name" }
        - { $ref: "#/components/parameters/tag" }
        - { $ref: "#/components/parameters/index" }
        - { $ref: "#/components/parameters/wait" }
        - { $ref: "#/components/parameters/stale" }
        - { $ref: "#/components/parameters/consistent" }
        - { $ref: "#/components/parameters/max_stale" }
        - { $ref: "#/components/parameters/cached" }
        - { $ref: "#/components/parameters/filter" }
        - { $ref: "#/components/parameters/near" }
        - { $ref: "#/components/parameters/token" }
        - { $ref: "#/components/parameters/dc" }
        - { $ref: "#/components/parameters/pretty" }
      responses:
        "200":
          description: What you may read of the catalog.
          headers:
            X-Consul-Index: { $ref: "#/components/headers/ConsulIndex" }
            X-Consul-Effective-Consistency: { $ref: "#/components/headers/ConsulConsistency" }
          content:
            {
              application/json: { schema: { type: array, items: { $ref: "#/components/schemas/ConsulCatalogEntry" } } },
            }
        "400": { $ref: "#/components/responses/Text" }
        "403": { $ref: "#/components/responses/Text" }
        "429": { $ref: "#/components/responses/Text" }
        "500": { $ref: "#/components/responses/Text" }
        "503": { $ref: "#/components/responses/Text" }
  /v1/health/service/{name}:
    get:
      tags: [consul]
      operationId: consulHealthService
      summary: List the instances of a service, each with its check
      security: [{}, { basic: [] }, { certificate: [] }, { consulToken: [] }, { consulBearer: [] }]
      parameters:
        - { $ref: "#/components/parameters/name" }
        - { $ref: "#/components/parameters/tag" }
        - { $ref: "#/components/parameters/passing" }
        - { $ref: "#/components/parameters/index" }
        - { $ref: "#/components/parameters/wait" }
        - { $ref: "#/components/parameters/stale" }
        - { $ref: "#/components/parameters/consistent" }
        - { $ref: "#/components/parameters/max_stale" }
        - { $ref: "#/components/parameters/cached" }
        - { $ref: "#/components/parameters/filter" }
        - { $ref: "#/components/parameters/near" }
        - { $ref: "#/components/parameters/token" }
        - { $ref: "#/components/parameters/dc" }
        - { $ref: "#/components/parameters/pretty" }
      responses:
        "200":
          description: What you may read of the catalog.
          headers:
            X-Consul-Index: { $ref: "#/components/headers/ConsulIndex" }
            X-Consul-Effective-Consistency: { $ref: "#/components/headers/ConsulConsistency" }
          content:
            { application/json: { schema: { type: array, items: { $ref: "#/components/schemas/ConsulHealthEntry" } } } }
        "400": { $ref: "#/components/responses/Text" }
        "403": { $ref: "#/components/responses/Text" }
        "429": { $ref: "#/components/responses/Text" }
        "500": { $ref: "#/components/responses/Text" }
        "503": { $ref: "#/components/responses/Text" }
  /v1/health/checks/{name}:
    get:
      tags: [consul]
      operationId: consulChecks
      summary: List the checks of a service
      security: [{}, { basic: [] }, { certificate: [] }, { consulToken: [] }, { consulBearer: [] }]
      parameters:
        - { $ref: "#/components/parameters/name" }
        - { $ref: "#/components/parameters/index" }
        - { $ref: "#/components/parameters/wait" }
        - { $ref: "#/components/parameters/stale" }
        - { $ref: "#/components/parameters/consistent" }
        - { $ref: "#/components/parameters/max_stale" }
        - { $ref: "#/components/parameters/cached" }
        - { $ref: "#/components/parameters/filter" }
        - { $ref: "#/components/parameters/near" }
        - { $ref: "#/components/parameters/token" }
        - { $ref: "#/components/parameters/dc" }
        - { $ref: "#/components/parameters/pretty" }
      responses:
        "200":
          description: What you may read of the catalog.
          headers:
            X-Consul-Index: { $ref: "#/components/headers/ConsulIndex" }
            X-Consul-Effective-Consistency: { $ref: "#/components/headers/ConsulConsistency" }
          content:
            { application/json: { schema: { type: array, items: { $ref: "#/components/schemas/ConsulCheck" } } } }
        "400": { $ref: "#/components/responses/Text" }
        "403": { $ref: "#/components/responses/Text" }
        "429": { $ref: "#/components/responses/Text" }
        "500": { $ref: "#/components/responses/Text" }
        "503": { $ref: "#/components/responses/Text" }
  /v1/health/state/{state}:
    get:
      tags: [consul]
      operationId: consulChecksInState
      summary: List the checks of all services that are in a state
      security: [{}, { basic: [] }, { certificate: [] }, { consulToken: [] }, { consulBearer: [] }]
      parameters:
        - { $ref: "#/components/parameters/state" }
        - { $ref: "#/components/parameters/index" }
        - { $ref: "#/components/parameters/wait" }
        - { $ref: "#/components/parameters/stale" }
        - { $ref: "#/components/parameters/consistent" }
        - { $ref: "#/components/parameters/max_stale" }
        - { $ref: "#/components/parameters/cached" }
        - { $ref: "#/components/parameters/filter" }
        - { $ref: "#/components/parameters/near" }
        - { $ref: "#/components/parameters/token" }
        - { $ref: "#/components/parameters/dc" }
        - { $ref: "#/components/parameters/pretty" }
      responses:
        "200":
          description: What you may read of the catalog.
          headers:
            X-Consul-Index: { $ref: "#/components/headers/ConsulIndex" }
            X-Consul-Effective-Consistency: { $ref: "#/components/headers/ConsulConsistency" }
          content:
            { application/json: { schema: { type: array, items: { $ref: "#/components/schemas/ConsulCheck" } } } }
        "400": { $ref: "#/components/responses/Text" }
        "403": { $ref: "#/components/responses/Text" }
        "429": { $ref: "#/components/responses/Text" }
        "500": { $ref: "#/components/responses/Text" }
        "503": { $ref: "#/components/responses/Text" }
  /v1/kv/{key}:
    get:
      tags: [consul]
      operationId: consulKeys
      summary: Read a key, or all keys with a prefix
      security: [{}, { basic: [] }, { certificate: [] }, { consulToken: [] }, { consulBearer: [] }]
      parameters:
        - { $ref: "#/components/parameters/key" }
        - { name: recurse, in: query, description: "If present, all keys with this prefix.", schema: { type: boolean } }
        - { name: keys, in: query, description: "If present, only their names.", schema: { type: boolean } }
        - { name: separator, in: query, description: Cut each name of `keys` after this., schema: { type: string } }
        - { name: raw, in: query, description: "If present, only the value of one key.", schema: { type: boolean } }
        - { $ref: "#/components/parameters/index" }
        - { $ref: "#/components/parameters/wait" }
        - { $ref: "#/components/parameters/stale" }
        - { $ref: "#/components/parameters/consistent" }
        - { $ref: "#/components/parameters/max_stale" }
        - { $ref: "#/components/parameters/cached" }
        - { $ref: "#/components/parameters/near" }
        - { $ref: "#/components/parameters/token" }
        - { $ref: "#/components/parameters/dc" }
        - { $ref: "#/components/parameters/pretty" }
      responses:
        "200":
          description: The entries or names that you may read, or the value.
          headers:
            X-Consul-Index: { $ref: "#/components/headers/ConsulIndex" }
            X-Consul-Effective-Consistency: { $ref: "#/components/headers/ConsulConsistency" }
          content:
            application/json:
              schema: { type: array, items: { oneOf: [{ $ref: "#/components/schemas/ConsulKey" }, { type: string }] } }
            text/plain: { schema: { type: string } }
        "400": { $ref: "#/components/responses/Text" }
        "403": { $ref: "#/components/responses/Text" }
        "404":
          description: There is no such key, or none with this prefix that you may read.
          headers:
            X-Consul-Index: { $ref: "#/components/headers/ConsulIndex" }
            X-Consul-Effective-Consistency: { $ref: "#/components/headers/ConsulConsistency" }
        "413": { $ref: "#/components/responses/Text" }
        "429": { $ref: "#/components/responses/Text" }
        "500": { $ref: "#/components/responses/Text" }
        "503": { $ref: "#/components/responses/Text" }
  /v1/agent/service/register:
    put:
      tags: [consul]
      operationId: consulRegister
      summary: Be refused a registration, which only a proxy takes
      description: A member answers every caller with 501, and lists the attempt at `/muster/v1/refused-registrations`.
      requestBody:
        content:
          application/json:
            schema: { type: object, properties: { Name: { type: string } } }
      responses:
        "501":
          description: Point the program at a local `musterd --proxy on`.
          content: { text/plain: { schema: { type: string } } }
  /v1/agent/self:
    get:
      tags: [consul]
      operationId: consulSelf
      summary: Describe this member
      parameters:
        - { $ref: "#/components/parameters/dc" }
        - { $ref: "#/components/parameters/pretty" }
      responses:
        "200":
          description: It needs no login.
          content: { application/json: { schema: { $ref: "#/components/schemas/ConsulAgent" } } }
        "400": { $ref: "#/components/responses/Text" }
  /v1/catalog/datacenters:
    get:
      tags: [consul]
      operationId: consulDatacenters
      summary: List the one datacenter
      parameters:
        - { $ref: "#/components/parameters/dc" }
        - { $ref: "#/components/parameters/pretty" }
      responses:
        "200":
          description: It needs no login.
          content: { application/json: { schema: { $ref: "#/components/schemas/Names" } } }
        "400": { $ref: "#/components/responses/Text" }
  /v1/status/leader:
    get:
      tags: [consul]
      operationId: consulLeader
      summary: Show the peer address of the leader, or an empty string
      parameters:
        - { $ref: "#/components/parameters/dc" }
        - { $ref: "#/components/parameters/pretty" }
      responses:
        "200":
          description: It needs no login.
          content: { application/json: { schema: { type: string } } }
        "400": { $ref: "#/components/responses/Text" }
  /v1/status/peers:
    get:
      tags: [consul]
      operationId: consulPeers
      summary: List the peer addresses of all members
      parameters:
        - { $ref: "#/components/parameters/dc" }
        - { $ref: "#/components/parameters/pretty" }
      responses:
        "200":
          description: It needs no login.
          content: { application/json: { schema: { $ref: "#/components/schemas/Names" } } }
        "400": { $ref: "#/components/responses/Text" }

  /mod/v2/lock/{key}:
    parameters: [{ $ref: "#/components/parameters/key" }]
    get:
      tags: [legacy]
      operationId: getLock
      summary: Show the holder of a lock
      parameters:
        - { name: field, in: query, schema: { type: string, enum: [value, index], default: value } }
      responses:
        "200": { $ref: "#/components/responses/Text" }
        "400": { $ref: "#/components/responses/KeyError" }
        "401": { $ref: "#/components/responses/KeyError" }
        "404": { $ref: "#/components/responses/KeyError" }
        "500": { $ref: "#/components/responses/LockFailure" }
    post:
      tags: [legacy]
      operationId: acquireLock
      summary: Wait for a lock, and return its index
      parameters:
        - { name: ttl, in: query, required: true, description: Seconds., schema: { type: integer } }
        - { name: value, in: query, schema: { type: string } }
        - { name: timeout, in: query, description: Seconds., schema: { type: integer } }
      responses:
        "200": { $ref: "#/components/responses/Text" }
        "400": { $ref: "#/components/responses/KeyError" }
        "401": { $ref: "#/components/responses/KeyError" }
        "404": { $ref: "#/components/responses/KeyError" }
        "500": { $ref: "#/components/responses/LockFailure" }
    put:
      tags: [legacy]
      operationId: renewLock
      summary: Renew a lock, by its `index` or `value`
      parameters:
        - { name: ttl, in: query, required: true, description: Seconds., schema: { type: integer } }
        - { name: value, in: query, schema: { type: string } }
        - { name: index, in: query, schema: { type: integer } }
      responses:
        "200": { $ref: "#/components/responses/Text" }
        "400": { $ref: "#/components/responses/KeyError" }
        "401": { $ref: "#/components/responses/KeyError" }
        "404": { $ref: "#/components/responses/KeyError" }
        "500": { $ref: "#/components/responses/LockFailure" }
    delete:
      tags: [legacy]
      operationId: releaseLock
      summary: Release a lock, by its `index` or `value`
      parameters:
        - { name: index, in: query, schema: { type: integer } }
        - { name: value, in: query, schema: { type: string } }
      responses:
        "200": { $ref: "#/components/responses/Text" }
        "400": { $ref: "#/components/responses/KeyError" }
        "401": { $ref: "#/components/responses/KeyError" }
        "404": { $ref: "#/components/responses/KeyError" }
        "500": { $ref: "#/components/responses/LockFailure" }
  /mod/v2/leader/{key}:
    parameters: [{ $ref: "#/components/parameters/key" }]
    get:
      tags: [legacy]
      operationId: getElected
      summary: Show the name of who leads
      responses:
        "200": { $ref: "#/components/responses/Text" }
        "400": { $ref: "#/components/responses/KeyError" }
        "401": { $ref: "#/components/responses/KeyError" }
        "404": { $ref: "#/components/responses/KeyError" }
        "500": { $ref: "#/components/responses/LockFailure" }
    put:
      tags: [legacy]
      operationId: campaign
      summary: Wait for the lead, or renew it
      parameters:
        - { name: name, in: query, required: true, schema: { type: string } }
        - { name: ttl, in: query, required: true, description: Seconds., schema: { type: integer } }
        - { name: timeout, in: query, description: Seconds., schema: { type: integer } }
      responses:
        "200": { $ref: "#/components/responses/Text" }
        "400": { $ref: "#/components/responses/KeyError" }
        "401": { $ref: "#/components/responses/KeyError" }
        "404": { $ref: "#/components/responses/KeyError" }
        "500": { $ref: "#/components/responses/LockFailure" }
    delete:
      tags: [legacy]
      operationId: resign
      summary: Give up the lead
      parameters:
        - { name: name, in: query, required: true, schema: { type: string } }
      responses:
        "200": { $ref: "#/components/responses/Text" }
        "400": { $ref: "#/components/responses/KeyError" }
        "401": { $ref: "#/components/responses/KeyError" }
        "404": { $ref: "#/components/responses/KeyError" }
        "500": { $ref: "#/components/responses/LockFailure" }
  /v2/leader:
    get:
      tags: [legacy]
      operationId: getLeaderUrl
      summary: Show the peer URL of the Raft leader
      responses:
        "200": { $ref: "#/components/responses/Text" }
        "500": { $ref: "#/components/responses/KeyError" }
  /v2/peers:
    get:
      tags: [legacy]
      operationId: listPeers
      summary: List the client URLs, the leader's first
      responses:
        "200": { $ref: "#/components/responses/Text" }
  /v2/admin/config:
    get:
      tags: [legacy]
      operationId: getAdminConfig
      summary: Show the defaults of etcd 0.4
      responses:
        "200":
          description: Always the same. They have no effect.
          content: { application/json: { schema: { $ref: "#/components/schemas/AdminConfig" } } }
  /v2/admin/machines:
    get:
      tags: [legacy]
      operationId: listMachines
      summary: List the members
      responses:
        "200":
          description: All members.
          content: { application/json: { schema: { type: array, items: { $ref: "#/components/schemas/Machine" } } } }
  /v2/admin/machines/{name}:
    parameters: [{ $ref: "#/components/parameters/name" }]
    get:
      tags: [legacy]
      operationId: getMachine
      summary: Show a member
      responses:
        "200":
          description: The member.
          content: { application/json: { schema: { $ref: "#/components/schemas/Machine" } } }
        "404": { $ref: "#/components/responses/Text" }
    delete:
      tags: [legacy]
      operationId: removeMachine
      summary: Remove a member
      responses:
        "200": { $ref: "#/components/responses/Text" }
        "404": { $ref: "#/components/responses/Text" }
        "401": { $ref: "#/components/responses/Refusal" }
        "500": { $ref: "#/components/responses/Refusal" }
        "503": { $ref: "#/components/responses/Refusal" }

components:
  securitySchemes:
    basic:
      {
        type: http,
        scheme: basic,
        description: "With authentication enabled, a request without a login has the role `guest`.",
      }
    token: { type: http, scheme: bearer, description: A token. It also works as the password of a Basic login. }
    certificate:
      { type: mutualTLS, description: "With `--client-cert-auth`, the common name of the certificate is the user." }
    consulToken: { type: apiKey, in: header, name: X-Consul-Token, description: "A token, or `USER:PASSWORD`." }
    consulBearer: { type: http, scheme: bearer, description: "A token, or `USER:PASSWORD`." }

  parameters:
    key:
      name: key
      in: path
      required: true
      description: The path without its leading slash, such as `app/colour`.
      schema: { type: string }
    name: { name: name, in: path, required: true, schema: { type: string } }
    value: { name: value, in: query, description: The value. Empty by default., schema: { type: string } }
    ttl:
      name: ttl
      in: query
      description: Seconds until the key expires. Without it, the key becomes permanent.
      schema: { type: integer, minimum: 0 }
    dir: { name: dir, in: query, description: Create a directory., schema: { type: boolean } }
    recursive: { name: recursive, in: query, description: Include everything below the key., schema: { type: boolean } }
    quorum:
      {
        name: quorum,
        in: query,
        description: Include every write that was acknowledged before.,
        schema: { type: boolean },
      }
    waitIndex:
      {
        name: waitIndex,
        in: query,
        description: The first index of interest. From now on by default.,
        schema: { type: integer },
      }
    prevValue:
      {
        name: prevValue,
        in: query,
        description: "The key must have this value, which cannot be empty.",
        schema: { type: string },
      }
    prevIndex:
      { name: prevIndex, in: query, description: The key must have this `modifiedIndex`., schema: { type: integer } }
    noValueOnSuccess:
      { name: noValueOnSuccess, in: query, description: Answer with `action` only., schema: { type: boolean } }
    state: { name: state, in: path, required: true, schema: { type: string, enum: [any, passing, warning, critical] } }
    tag:
      name: tag
      in: query
      description: An instance needs all of these tags, in upper or lower case.
      schema: { type: array, items: { type: string } }
    passing: { name: passing, in: query, description: Only instances that pass their check., schema: { type: boolean } }
    index:
      { name: index, in: query, description: Wait for a change after this `X-Consul-Index`., schema: { type: integer } }
    wait:
      {
        name: wait,
        in: query,
        description: "How long to wait, such as `30s`. 5m by default, 10m at most.",
        schema: { type: string },
      }
    stale: { name: stale, in: query, description: Answer without asking the leader., schema: { type: boolean } }
    consistent:
      { name: consistent, in: query, description: Fail if no leader confirms the answer., schema: { type: boolean } }
    max_stale:
      { name: max_stale, in: query, description: Fail if the answer may be older than this., schema: { type: string } }
    cached: { name: cached, in: query, description: "Accepted, and without effect.", schema: { type: boolean } }
    filter:
      { name: filter, in: query, description: "An expression on names, tags and metadata.", schema: { type: string } }
    near: { name: near, in: query, description: "Accepted, and without effect.", schema: { type: string } }
    token: { name: token, in: query, description: "A token, or `USER:PASSWORD`.", schema: { type: string } }
    dc: { name: dc, in: query, description: Must be the name of this datacenter., schema: { type: string } }
    pretty:
      { name: pretty, in: query, description: Indent the JSON if this parameter is present., schema: { type: boolean } }

  headers:
    ClusterId: { description: The id of the cluster., schema: { $ref: "#/components/schemas/Id" } }
    Index:
      description: The current index after a read, the new one after a write, the one at its beginning for a watch.
      schema: { $ref: "#/components/schemas/Index" }
    RaftIndex: { description: The position in the Raft log., schema: { type: integer } }
    RaftTerm: { description: The election term., schema: { type: integer } }
    ConsulIndex: { description: Send it as `index` to wait for a change., schema: { type: integer } }
    ConsulConsistency: { description: "`stale` if no leader has confirmed the answer.", schema: { type: string } }

  responses:
    Event:
      description: What was read, written or changed. The status is 201 for a new key.
      headers:
        X-Etcd-Cluster-Id: { $ref: "#/components/headers/ClusterId" }
        X-Etcd-Index: { $ref: "#/components/headers/Index" }
        X-Raft-Index: { $ref: "#/components/headers/RaftIndex" }
        X-Raft-Term: { $ref: "#/components/headers/RaftTerm" }
      content: { application/json: { schema: { $ref: "#/components/schemas/Event" } } }
    KeyError:
      description: An error of the keys. api-v2.md explains each `errorCode`.
      content: { application/json: { schema: { $ref: "#/components/schemas/KeyError" } } }
    Refusal:
      description: The request was refused, or has failed. The message says why.
      content: { application/json: { schema: { $ref: "#/components/schemas/Message" } } }
    Text:
      description: Plain text.
      content: { text/plain: { schema: { type: string } } }
    LockFailure:
      description: The lock was not obtained or not held (text), or the cluster could not serve the request (error 300).
      content:
        text/plain: { schema: { type: string } }
        application/json: { schema: { $ref: "#/components/schemas/KeyError" } }

  schemas:
    Index: { type: integer, format: int64, minimum: 0, description: A value of the counter that every change raises. }
    Id: { type: string, pattern: "^[0-9a-f]{1,16}$" }
    Bytes: { type: string, format: binary }
    Time: { type: string, format: date-time }
    Names: { type: array, items: { type: string } }
    Labels: { type: object, additionalProperties: { type: string } }
    Action: { type: string, enum: [get, set, create, update, compareAndSwap, delete, compareAndDelete, expire] }
    Message:
      type: object
      required: [message]
      properties:
        message: { type: string }
        code: { type: string, description: "For a failed membership change: its `MUSTER_` code" }
    Node:
      type: object
      description: A key or directory. The root has no key and no indexes.
      properties:
        key: { type: string }
        value: { type: string, description: "Missing for a directory, and after a delete or expiry." }
        dir: { type: boolean }
        expiration: { $ref: "#/components/schemas/Time" }
        ttl: { type: integer, description: The seconds that are left. }
        nodes: { type: array, items: { $ref: "#/components/schemas/Node" } }
        modifiedIndex: { $ref: "#/components/schemas/Index" }
        createdIndex: { $ref: "#/components/schemas/Index" }
    Event:
      type: object
      description: With `noValueOnSuccess` it has only `action`.
      required: [action]
      properties:
        action: { $ref: "#/components/schemas/Action" }
        node: { $ref: "#/components/schemas/Node" }
        prevNode: { $ref: "#/components/schemas/Node" }
    KeyError:
      type: object
      required: [errorCode, message, index]
      properties:
        errorCode:
          {
            type: integer,
            enum:
              [
                100,
                101,
                102,
                104,
                105,
                107,
                108,
                110,
                201,
                202,
                203,
                205,
                206,
                207,
                208,
                209,
                210,
                211,
                212,
                300,
                301,
                401,
                600,
              ],
          }
        message: { type: string }
        cause: { type: string }
        index: { $ref: "#/components/schemas/Index" }
        position:
          { type: integer, description: "The place of the condition or change that made a transaction fail, from 0." }
        condition: { $ref: "#/components/schemas/Condition" }
        change: { type: object, properties: { key: { type: string } } }
        changed: { $ref: "#/components/schemas/LaterChange" }
    LaterChange:
      type: object
      description: What keeps a change from being reverted.
      required: [key]
      properties:
        key: { type: string }
        index: { $ref: "#/components/schemas/Index" }
        author: { type: string }
        time: { $ref: "#/components/schemas/Time" }
    Committed:
      type: object
      required: [index, events]
      properties:
        index: { $ref: "#/components/schemas/Index" }
        events: { type: array, items: { $ref: "#/components/schemas/Event" } }
    Renewed:
      type: object
      required: [index, checksums, failed]
      properties:
        index: { $ref: "#/components/schemas/Index" }
        checksums:
          type: array
          description: For each key the CRC-32 of its value, -1 for a directory, or null if it was not renewed.
          items: { type: [integer, "null"] }
        failed:
          type: array
          items:
            type: object
            required: [key, errorCode, message]
            properties:
              key: { type: string }
              errorCode: { type: integer, enum: [100, 101, 110] }
              message: { type: string }
    Change:
      type: object
      description: An event with its time and author.
      required: [action, node]
      properties:
        action: { $ref: "#/components/schemas/Action" }
        node: { $ref: "#/components/schemas/Node" }
        prevNode: { $ref: "#/components/schemas/Node" }
        time: { $ref: "#/components/schemas/Time" }
        author: { type: string, description: "A user, the name in a certificate, or an address." }
        transaction: { $ref: "#/components/schemas/TransactionSpan" }
        removed: { type: array, items: { $ref: "#/components/schemas/Node" } }
    TransactionSpan:
      type: object
      required: [firstIndex, lastIndex]
      properties:
        firstIndex: { $ref: "#/components/schemas/Index" }
        lastIndex: { $ref: "#/components/schemas/Index" }
        note: { type: string, description: Only in the history. }
    EventBatch:
      type: object
      required: [index, events]
      properties:
        staleMs: { type: integer, description: "Only from a stale member: how old its data may be." }
        membersChanged: { type: boolean, description: Only in the first line after the list of members has changed. }
        index: { type: integer, description: Every event up to here has been sent. }
        events: { type: array, items: { $ref: "#/components/schemas/Change" } }
    HistoryPage:
      type: object
      required: [index, more, events]
      properties:
        index: { $ref: "#/components/schemas/Index" }
        more: { type: boolean, description: There are older events. }
        events: { type: array, items: { $ref: "#/components/schemas/Change" } }
    RevertPlan:
      type: object
      required: [index, changes]
      properties:
        index: { $ref: "#/components/schemas/Index" }
        changes: { type: array, items: { $ref: "#/components/schemas/PlannedChange" } }
    PlannedChange:
      type: object
      required: [action, key]
      properties:
        action: { type: string, enum: [set, delete] }
        key: { type: string }
        value: { type: string }
        dir: { type: boolean }
        prevValue: { type: string, description: What the key holds now. }
    NewIndex:
      type: object
      required: [index]
      properties:
        index: { $ref: "#/components/schemas/Index" }
    Member:
      type: object
      required: [id, name, peerURLs, clientURLs]
      properties:
        id: { $ref: "#/components/schemas/Id" }
        name: { type: string }
        peerURLs: { $ref: "#/components/schemas/Names" }
        clientURLs: { $ref: "#/components/schemas/Names" }
    MemberList:
      type: object
      required: [members]
      properties:
        members: { type: array, items: { $ref: "#/components/schemas/Member" } }
    PeerUrls:
      type: object
      required: [peerURLs]
      properties:
        peerURLs: { type: array, minItems: 1, maxItems: 64, items: { type: string, maxLength: 2048 } }
    FolderGeneration:
      type: object
      required: [cluster, member, isRefusing]
      properties:
        cluster: { type: string, description: A digest of the cluster token. }
        member: { type: string }
        generation:
          type: object
          description: Missing if the member has only ever had a part of a folder.
          required: [number, id, ancestors, createdMs, forcedMs]
          properties:
            number: { type: integer }
            id: { type: string }
            ancestors: { type: array, items: { type: string } }
            createdMs: { type: integer }
            forcedMs: { type: integer }
        isRefusing: { type: boolean, description: "The folder now holds other files, which the member refuses." }
    Folder:
      type: object
      required: [files, hosts]
      properties:
        files:
          {
            type: object,
            additionalProperties: { type: string },
            description: The text of each file that holds no private key.,
          }
        hosts:
          { type: array, items: { type: string }, description: The names and addresses in the certificate for clients. }
    NewLeader:
      type: object
      required: [leader]
      properties:
        leader: { $ref: "#/components/schemas/Id" }
    AuthState:
      type: object
      required: [enabled]
      properties:
        enabled: { type: boolean }
    Permissions:
      type: object
      properties:
        kv: { $ref: "#/components/schemas/KeyPermissions" }
    KeyPermissions:
      type: object
      description: Keys. A `*` at the end makes a prefix.
      properties:
        read: { type: [array, "null"], items: { type: string } }
        write: { type: [array, "null"], items: { type: string } }
    Role:
      type: object
      required: [role]
      properties:
        role: { type: string }
        permissions: { $ref: "#/components/schemas/Permissions" }
        grant: { $ref: "#/components/schemas/Permissions" }
        revoke: { $ref: "#/components/schemas/Permissions" }
    RoleList:
      type: object
      required: [roles]
      properties:
        roles: { type: [array, "null"], items: { $ref: "#/components/schemas/Role" } }
    User:
      type: object
      required: [user]
      properties:
        user: { type: string }
        roles: { type: [array, "null"], items: { $ref: "#/components/schemas/Role" } }
    UserList:
      type: object
      required: [users]
      properties:
        users: { type: [array, "null"], items: { $ref: "#/components/schemas/User" } }
    UserChange:
      type: object
      description: A new user needs `password`, and may have `roles`. Change a user with `password`, `grant` or `revoke`.
      required: [user]
      properties:
        user: { type: string }
        password: { type: string, format: password }
        roles: { $ref: "#/components/schemas/Names" }
        grant: { $ref: "#/components/schemas/Names" }
        revoke: { $ref: "#/components/schemas/Names" }
    ChangedUser:
      type: object
      required: [user, roles]
      properties:
        user: { type: string }
        roles: { type: [array, "null"], items: { type: string } }
    CurrentUser:
      type: object
      required: [enabled]
      properties:
        enabled:
          { type: boolean, description: "Whether authentication is enabled. If not, the other fields are missing." }
        user: { type: string }
        roles: { type: array, items: { $ref: "#/components/schemas/Role" } }
        token: { $ref: "#/components/schemas/Token" }
    Token:
      type: object
      required: [id, user, created]
      properties:
        id: { type: string, description: The first 16 hex digits of its SHA-256. }
        user: { type: string }
        created: { type: string, format: date-time }
        expiration: { type: string, format: date-time }
        note: { type: string }
        token: { type: string, description: Only when it is made. }
    Tokens:
      type: object
      required: [tokens]
      properties:
        tokens: { type: array, items: { $ref: "#/components/schemas/Token" } }
    AccessChanges:
      type: object
      required: [index, changes]
      properties:
        index: { type: integer, description: "Of the last change of users, roles or tokens." }
        changes:
          type: array
          items:
            type: object
            required: [kind, name, action, gains, losses]
            properties:
              kind: { type: string, enum: [user, role, token] }
              name: { type: string }
              action: { type: string, enum: [added, changed, removed] }
              gains: { type: array, items: { type: string } }
              losses: { type: array, items: { type: string } }
    Purged:
      type: object
      required: [key, index, exists]
      properties:
        key: { type: string }
        index: { $ref: "#/components/schemas/Index" }
        exists: { type: boolean, description: The key is still there. Its present value stays. }
        rollouts: { type: array, items: { type: string }, description: Groups that may still have an old value. }
    Health:
      type: object
      required: [health]
      properties:
        health: { type: string, enum: ["true", "false"] }
        reason: { type: string, description: "`LOADING`, or `WARNING` or `ALARM` with a code." }
    Version:
      type: object
      required: [etcdserver, etcdcluster]
      properties:
        etcdserver: { type: string }
        etcdcluster: { type: string }
    LogLevel:
      type: object
      required: [Level]
      properties:
        Level: { type: string, enum: [CRITICAL, ERROR, WARNING, NOTICE, INFO, DEBUG, TRACE] }
    DebugVars:
      type: object
      required: [cmdline, memstats, raft.status]
      properties:
        cmdline: { $ref: "#/components/schemas/Names" }
        file_descriptor_limit: { type: integer }
        memstats: { type: object, additionalProperties: { type: number } }
        raft.status: { type: object }
    SelfStats:
      type: object
      required: [name, id, state, startTime, leaderInfo, recvAppendRequestCnt, sendAppendRequestCnt]
      properties:
        name: { type: string }
        id: { $ref: "#/components/schemas/Id" }
        state: { type: string, enum: [StateLeader, StateFollower, StateCandidate, StatePreCandidate] }
        startTime: { $ref: "#/components/schemas/Time" }
        leaderInfo: { $ref: "#/components/schemas/LeaderInfo" }
        recvAppendRequestCnt: { type: integer }
        recvPkgRate: { type: number }
        recvBandwidthRate: { type: number }
        sendAppendRequestCnt: { type: integer }
        sendPkgRate: { type: number }
        sendBandwidthRate: { type: number }
    LeaderInfo:
      type: object
      required: [leader, uptime, startTime]
      properties:
        leader: { type: string, description: Its id. Empty without a leader. }
        uptime: { type: string }
        startTime: { $ref: "#/components/schemas/Time" }
    LeaderStats:
      type: object
      required: [leader, followers]
      properties:
        leader: { $ref: "#/components/schemas/Id" }
        followers: { type: object, additionalProperties: { $ref: "#/components/schemas/FollowerStats" } }
    FollowerStats:
      type: object
      required: [latency, counts]
      properties:
        latency: { $ref: "#/components/schemas/Latency" }
        counts: { type: object, properties: { fail: { type: integer }, success: { type: integer } } }
    Latency:
      type: object
      description: In milliseconds.
      properties:
        current: { type: number }
        average: { type: number }
        standardDeviation: { type: number }
        minimum: { type: number }
        maximum: { type: number }
    StoreStats:
      type: object
      properties:
        getsSuccess: { type: integer }
        getsFail: { type: integer }
        setsSuccess: { type: integer }
        setsFail: { type: integer }
        deleteSuccess: { type: integer }
        deleteFail: { type: integer }
        updateSuccess: { type: integer }
        updateFail: { type: integer }
        createSuccess: { type: integer }
        createFail: { type: integer }
        compareAndSwapSuccess: { type: integer }
        compareAndSwapFail: { type: integer }
        compareAndDeleteSuccess: { type: integer }
        compareAndDeleteFail: { type: integer }
        expireCount: { type: integer }
        watchers: { type: integer }
    RaftRole: { type: string, enum: [leader, follower, candidate, preCandidate] }
    Alarm:
      type: object
      required: [code, text]
      properties:
        code: { type: string }
        text: { type: string }
        isWarning: { type: boolean, description: The member still serves. }
    Status:
      type: object
      required: [version, member, clusterId, role, leader, learners, term, raftIndex, storeIndex, dataBytes, alarms]
      properties:
        version: { type: string }
        member: { type: object, properties: { id: { $ref: "#/components/schemas/Id" }, name: { type: string } } }
        clusterId: { $ref: "#/components/schemas/Id" }
        founding: { type: string, description: Tells apart clusters that were founded with the same id. }
        role: { $ref: "#/components/schemas/RaftRole" }
        leader: { type: [string, "null"] }
        learners: { type: array, items: { $ref: "#/components/schemas/Id" } }
        term: { type: integer }
        raftIndex: { type: integer }
        storeIndex: { $ref: "#/components/schemas/Index" }
        dataBytes: { type: [integer, "null"] }
        alarms: { type: array, items: { $ref: "#/components/schemas/Alarm" } }
        digest: { type: string }
    RefusedRegistrations:
      type: object
      required: [refused]
      properties:
        refused:
          type: array
          items:
            type: object
            required: [service, address, forwardedFor, count, lastMs]
            properties:
              service: { type: string, description: Untrusted text from the request. Empty if it named no service. }
              address: { type: string, description: The address of the connection. }
              forwardedFor: { type: [string, "null"], description: The last address in `X-Forwarded-For`. }
              count: { type: integer }
              lastMs: { type: number, description: "The time of the last attempt, in milliseconds since 1970." }
    Clients:
      type: object
      required: [seconds, busiest, refused]
      properties:
        seconds: { type: integer, description: The time that the counts cover. }
        busiest: { type: array, items: { $ref: "#/components/schemas/Client" } }
        refused: { type: array, items: { $ref: "#/components/schemas/Client" } }
    Client:
      type: object
      required: [address, requests, refused]
      properties:
        address: { type: string }
        user: { type: string, description: The last user who logged in from this address. }
        requests: { type: integer }
        refused: { type: integer }
        limit: { type: string, description: The last limit that refused it. }
    LoadingStatus:
      type: object
      required: [version, member, role, loading]
      properties:
        version: { type: string }
        member: { type: object }
        role: { type: string, const: loading }
        message: { type: string, description: Why it does not serve yet. }
        loading:
          { type: object, properties: { phase: { type: string }, rows: { type: integer }, share: { type: number } } }
    Cluster:
      type: object
      description: Points in time are milliseconds since 1970.
      required: [clusterId, asked, wallMs, leader, leaderSinceMs, heartbeatMs, electionMs, members]
      properties:
        clusterId: { $ref: "#/components/schemas/Id" }
        asked: { $ref: "#/components/schemas/Id" }
        wallMs: { type: number }
        leader: { type: [string, "null"] }
        leaderSinceMs: { type: [number, "null"] }
        heartbeatMs: { type: integer }
        electionMs: { type: integer }
        isFromInit:
          { type: boolean, description: The member that was asked runs from a folder that `muster init` wrote. }
        refusedRegistrations:
          { type: integer, description: The sum of the counts at `/muster/v1/refused-registrations`. }
        members: { type: array, items: { $ref: "#/components/schemas/ClusterMember" } }
    ClusterMember:
      type: object
      description: The fields from `role` on are as of `heardMs`, and missing if it has never answered.
      required: [id, name, peerURLs, clientURLs, isLearner, answers, heardMs, behind]
      properties:
        id: { $ref: "#/components/schemas/Id" }
        name: { type: string }
        peerURLs: { $ref: "#/components/schemas/Names" }
        clientURLs: { $ref: "#/components/schemas/Names" }
        isLearner: { type: boolean }
        answers: { type: string, enum: [now, silent] }
        heardMs: { type: [number, "null"] }
        problem: { type: [string, "null"], description: Why it does not answer. }
        behind: { type: [integer, "null"], description: Entries of the leader's log that it lacks. }
        role: { $ref: "#/components/schemas/RaftRole" }
        leader: { type: [string, "null"] }
        leaderSinceMs: { type: number }
        term: { type: integer }
        raftIndex: { type: integer }
        storeIndex: { type: integer }
        lastIndex: { type: integer }
        version: { type: string }
        startMs: { type: number }
        dataBytes: { type: [integer, "null"] }
        diskBytes: { type: [integer, "null"] }
        diskFreeBytes: { type: [integer, "null"] }
        alarms: { type: array, items: { $ref: "#/components/schemas/Alarm" } }
        starting: { type: [string, "null"], description: Why it does not serve clients yet. }
        isPeerPortOpen:
          type: boolean
          description: Its peer port listens beyond loopback, requires no certificate, and is not in `--allow-insecure-urls`.
        now:
          {
            type: object,
            description: The latest sample of each metric.,
            additionalProperties: { type: [number, "null"] },
          }
        figures: { $ref: "#/components/schemas/Samples" }
    Samples:
      type: object
      required: [fromMs, everyMs, values]
      properties:
        fromMs: { type: number }
        everyMs: { type: number }
        values: { type: object, additionalProperties: { type: array, items: { type: [number, "null"] } } }
    ConsulKey:
      type: object
      required: [LockIndex, Key, Flags, Value, CreateIndex, ModifyIndex]
      properties:
        LockIndex: { type: integer, description: Always 0. }
        Key: { type: string }
        Flags: { type: integer, description: Always 0. }
        Value: { type: [string, "null"], description: In base64. Null if the value is empty. }
        CreateIndex: { $ref: "#/components/schemas/Index" }
        ModifyIndex: { $ref: "#/components/schemas/Index" }
    ConsulNode:
      type: object
      required: [Node, Address, Datacenter]
      properties:
        ID: { type: string }
        Node: { type: string }
        Address: { type: string }
        Datacenter: { type: string }
        TaggedAddresses: { $ref: "#/components/schemas/Labels" }
        Meta: { $ref: "#/components/schemas/Labels" }
        CreateIndex: { $ref: "#/components/schemas/Index" }
        ModifyIndex: { $ref: "#/components/schemas/Index" }
    ConsulWeights:
      type: object
      required: [Passing, Warning]
      properties:
        Passing: { type: integer }
        Warning: { type: integer }
    ConsulService:
      type: object
      required: [ID, Service, Tags, Address, Meta, Port, Weights]
      properties:
        ID: { type: string }
        Service: { type: string }
        Tags: { $ref: "#/components/schemas/Names" }
        Address: { type: string }
        TaggedAddresses: { type: object }
        Meta: { $ref: "#/components/schemas/Labels" }
        Port: { type: integer }
        Weights: { $ref: "#/components/schemas/ConsulWeights" }
        EnableTagOverride: { type: boolean }
        Proxy: { type: object }
        Connect: { type: object }
        CreateIndex: { $ref: "#/components/schemas/Index" }
        ModifyIndex: { $ref: "#/components/schemas/Index" }
    ConsulCheck:
      type: object
      required: [Node, CheckID, Name, Status, ServiceID, ServiceName]
      properties:
        Node: { type: string }
        CheckID: { type: string }
        Name: { type: string }
        Status: { type: string, enum: [passing, warning, critical] }
        Notes: { type: string }
        Output: { type: string }
        ServiceID: { type: string }
        ServiceName: { type: string }
        ServiceTags: { $ref: "#/components/schemas/Names" }
        Type: { type: string, enum: [ttl, maintenance] }
        Definition: { type: object }
        CreateIndex: { $ref: "#/components/schemas/Index" }
        ModifyIndex: { $ref: "#/components/schemas/Index" }
    ConsulHealthEntry:
      type: object
      required: [Node, Service, Checks]
      properties:
        Node: { $ref: "#/components/schemas/ConsulNode" }
        Service: { $ref: "#/components/schemas/ConsulService" }
        Checks: { type: array, items: { $ref: "#/components/schemas/ConsulCheck" } }
    ConsulCatalogEntry:
      type: object
      required: [Node, Address, Datacenter, ServiceID, ServiceName, ServiceTags, ServiceAddress, ServicePort]
      properties:
        ID: { type: string }
        Node: { type: string }
        Address: { type: string }
        Datacenter: { type: string }
        TaggedAddresses: { $ref: "#/components/schemas/Labels" }
        NodeMeta: { $ref: "#/components/schemas/Labels" }
        ServiceKind: { type: string }
        ServiceID: { type: string }
        ServiceName: { type: string }
        ServiceTags: { $ref: "#/components/schemas/Names" }
        ServiceAddress: { type: string }
        ServiceTaggedAddresses: { type: object }
        ServiceWeights: { $ref: "#/components/schemas/ConsulWeights" }
        ServiceMeta: { $ref: "#/components/schemas/Labels" }
        ServicePort: { type: integer }
        ServiceEnableTagOverride: { type: boolean }
        ServiceProxy: { type: object }
        ServiceConnect: { type: object }
        CreateIndex: { $ref: "#/components/schemas/Index" }
        ModifyIndex: { $ref: "#/components/schemas/Index" }
    ConsulAgent:
      type: object
      required: [Config, Member, Meta]
      properties:
        Config: { $ref: "#/components/schemas/ConsulAgentConfig" }
        Member: { $ref: "#/components/schemas/ConsulAgentMember" }
        Meta: { $ref: "#/components/schemas/Labels" }
    ConsulAgentConfig:
      type: object
      required: [Datacenter, NodeName, NodeID, Version]
      properties:
        Datacenter: { type: string }
        NodeName: { type: string }
        NodeID: { type: string }
        Revision: { type: string }
        Version: { type: string }
        Server: { type: boolean }
    ConsulAgentMember:
      type: object
      required: [Name, Addr, Port]
      properties:
        Name: { type: string }
        Addr: { type: string }
        Port: { type: integer }
        Status: { type: integer }
        Tags: { $ref: "#/components/schemas/Labels" }
    AdminConfig:
      type: object
      required: [activeSize, removeDelay, syncInterval]
      properties:
        activeSize: { type: integer }
        removeDelay: { type: integer }
        syncInterval: { type: integer }
    Machine:
      type: object
      required: [name, state, clientURL, peerURL]
      properties:
        name: { type: string }
        state: { type: string, enum: [leader, follower] }
        clientURL: { type: string }
        peerURL: { type: string }
    # Begin of generated schemas.
    Condition:
      description: It needs at least one field beside `key`.
      type: object
      additionalProperties: false
      required:
        - key
      properties:
        key:
          type: string
        prevExist:
          type: boolean
        prevIndex:
          type: integer
          minimum: 1
        prevValue:
          type: string
        unchangedSince:
          type: integer
          minimum: 0
          description: The key exists, and nothing at it or below it has changed after this index.
    SetChange:
      description: As a PUT. It needs `value`, except with `dir` or `refresh`.
      type: object
      additionalProperties: false
      required:
        - action
        - key
      properties:
        action:
          type: string
          const: set
        key:
          type: string
        value:
          type: string
        dir:
          type: boolean
        ttl:
          type: integer
          minimum: 0
          maximum: 4000000000
        refresh:
          type: boolean
        prevExist:
          type: boolean
        prevIndex:
          type: integer
          minimum: 1
        prevValue:
          type: string
          minLength: 1
    DeleteChange:
      description: As a DELETE.
      type: object
      additionalProperties: false
      required:
        - action
        - key
      properties:
        action:
          type: string
          const: delete
        key:
          type: string
        dir:
          type: boolean
        recursive:
          type: boolean
        prevIndex:
          type: integer
          minimum: 1
        prevValue:
          type: string
          minLength: 1
    TransactionChange:
      type: object
      oneOf:
        - $ref: "#/components/schemas/SetChange"
        - $ref: "#/components/schemas/DeleteChange"
    Transaction:
      type: object
      additionalProperties: false
      required:
        - changes
      properties:
        conditions:
          type:
            - array
            - "null"
          maxItems: 10000
          items:
            $ref: "#/components/schemas/Condition"
        changes:
          type: array
          minItems: 1
          maxItems: 10000
          items:
            $ref: "#/components/schemas/TransactionChange"
        note:
          type: string
          maxLength: 1024
    Renewal:
      type: object
      additionalProperties: false
      required:
        - keys
        - ttl
      properties:
        keys:
          type: array
          minItems: 1
          maxItems: 10000
          items:
            type: string
        ttl:
          type: integer
          minimum: 1
          maximum: 4000000000
    Revert:
      type: object
      additionalProperties: false
      required:
        - index
      properties:
        index:
          type: integer
          minimum: 1
          description: The change, or any change of the transaction.
        note:
          type: string
          maxLength: 1024
        dryRun:
          type: boolean
    LeaderTransfer:
      type: object
      additionalProperties: false
      properties:
        from:
          type: string
          description: Only if the member with this id leads now.
    IndexChange:
      type: object
      description: Give one of the two.
      properties:
        to:
          type:
            - integer
            - "null"
          minimum: 0
          maximum: 4503599627370496
          description: No watch can start at an older index afterwards.
        skipTo:
          type:
            - integer
            - "null"
          minimum: 0
          maximum: 4503599627370496
          description: The history is kept.
    PasswordChange:
      type: object
      additionalProperties: false
      required:
        - password
      properties:
        password:
          type: string
          minLength: 1
    TokenRequest:
      type: object
      additionalProperties: false
      required:
        - user
      properties:
        user:
          type: string
        ttl:
          type: integer
          minimum: 1
          maximum: 3153600000
          description: "Seconds until it expires. Default: never."
        note:
          type: string
          maxLength: 200
    AccessRequest:
      type: object
      additionalProperties: false
      properties:
        users:
          type: array
          default: []
          maxItems: 10000
          items:
            type: object
            additionalProperties: false
            required:
              - user
              - roles
            properties:
              user:
                type: string
                pattern: ^(?!\.\.?$)[^/:]{1,256}$
              roles:
                type: array
                items:
                  type: string
                  pattern: ^(?!\.\.?$)[^/]{1,256}$
        roles:
          type: array
          default: []
          maxItems: 10000
          items:
            type: object
            additionalProperties: false
            required:
              - role
            properties:
              role:
                type: string
                pattern: ^(?!\.\.?$)[^/]{1,256}$
              read:
                type: array
                default: []
                items:
                  type: string
                  pattern: ^[/*]
              write:
                type: array
                default: []
                items:
                  type: string
                  pattern: ^[/*]
        prune:
          type: boolean
          default: false
          description: Remove the users and roles that are not named, except root.
        dryRun:
          type: boolean
          default: false
          description: Only tell what would change.
        prevIndex:
          type: integer
          minimum: 0
          description: The `index` of a dry run. If access has changed since, nothing is written.
    PurgeRequest:
      type: object
      additionalProperties: false
      required:
        - key
      properties:
        key:
          type: string
          pattern: ^/
    # End of generated schemas.
