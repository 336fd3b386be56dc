# The placeholder that setup/folders.sh makes. The file holds both the certificate and its key.
tls:
  stores:
    default:
      defaultCertificate:
        certFile: /run/certificate/default.pem
        keyFile: /run/certificate/default.pem
