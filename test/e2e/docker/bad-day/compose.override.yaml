# Completes the manual's PostgreSQL recipe to a site.
name: shop
services:
  web:
    image: nginx:test
    pull_policy: never
    restart: always
    ports: ["8080:80"]
    volumes: [./nginx.conf:/nginx.conf:ro]
    depends_on: [app]
    deploy:
      placement: { constraints: [node.role==manager] }
  app:
    image: node:test
    pull_policy: never
    restart: always
    command: [node, /app.mjs]
    environment: ["RELEASE=${RELEASE:-good}"]
    volumes: [./app.mjs:/app.mjs:ro]
    depends_on:
      db: { condition: service_healthy }
    healthcheck:
      test: [CMD, wget, -qO-, "http://127.0.0.1:3000/orders"]
      interval: 3s
      start_period: 60s
    deploy: { replicas: 3 }
  db:
    image: ${REGISTRY}/postgres
    restart: always
    command: [start-postgres]
    env_file: postgres.env
    ports: ["5432:5432"]
    healthcheck:
      test: [CMD, pg_isready, -h, 127.0.0.1]
      interval: 3s
      retries: 30
    deploy:
      placement: { constraints: [node.role==worker] }
