greeting: hello
pool: 10
database: db1
