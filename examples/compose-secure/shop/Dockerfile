# A Python service under gunicorn, which `muster run` starts, configures and registers.

FROM python:3.15-slim
WORKDIR /app
COPY requirements.txt ./
# Docker's CIS benchmark wants no package manager and no setuid program in an image.
RUN pip install --no-cache-dir --requirement requirements.txt && \
    rm -f /usr/local/bin/pip* /usr/bin/apt* /usr/bin/dpkg* /usr/sbin/dpkg* && \
    find / -xdev -type f -perm /6000 -exec chmod a-s {} +
COPY --from=muster /opt/muster /opt/muster
COPY --chown=1000:1000 shop.py ./
# The user who owns the token.
USER 1000:1000
HEALTHCHECK --interval=10s CMD ["python", "-c", "import urllib.request as r; r.urlopen('http://127.0.0.1:8080/health')"]
ENTRYPOINT ["/opt/muster/bin/muster", "run", "shop", "--port", "8080", "--check", "/health", "--tag", "public", "--"]
# Without keep-alive, gunicorn never closes a connection on which a proxy is just sending a request.
CMD ["gunicorn", "--bind", "0.0.0.0:8080", "--threads", "8", "--keep-alive", "0", "--no-control-socket", "shop:app"]
