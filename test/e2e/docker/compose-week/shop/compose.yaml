name: shop
services:
  web:
    image: nginx:test
    ports: ["8080:80"]
    volumes: [./nginx.conf:/nginx.conf:ro]
    depends_on: [app]
  app:
    build: app
    depends_on:
      db: { condition: service_healthy }
      redis: { condition: service_started }
    healthcheck:
      test: [CMD, wget, -qO-, "http://127.0.0.1:3000/health"]
      interval: 1s
      retries: 60
  db:
    image: postgres:test
    volumes: [data:/var/lib/postgresql/data]
    healthcheck:
      test: [CMD, pg_isready, -h, 127.0.0.1]
      interval: 2s
      retries: 60
  redis:
    image: redis:test
    volumes: [/data]
volumes:
  data:
