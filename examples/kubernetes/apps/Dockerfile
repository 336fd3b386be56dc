# An application's own image, with muster added. Build it from the folder above all examples, which has web.mjs.
FROM node:26-bookworm-slim
COPY --from=muster /opt/muster /opt/muster
COPY web.mjs /app/
USER 1000
ENTRYPOINT ["/opt/muster/bin/muster", "run", "web", "--port", "8080", "--check", "/", "--"]
CMD ["node", "/app/web.mjs"]
