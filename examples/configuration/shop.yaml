release: 1.10
db:
  host: db1.example.com
  user: shop
  password: first
limits:
  upload: 50m
