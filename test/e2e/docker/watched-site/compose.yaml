# Each page needs DNS, a write, and a response of several packets from `db` over the overlay network.
name: shop

services:
  web:
    image: shop:1
    pull_policy: never
    environment:
      DATABASE_HOST: db
      VERSION: ${VERSION:-0}
    command:
      - sh
      - -c
      - |
        mkdir -p /www/cgi-bin && cd /www && echo ok > health
        cat > cgi-bin/index.cgi <<'END'
        #!/bin/sh
        if timeout 3 wget -qO /dev/null http://$$DATABASE_HOST:5432/
        then printf 'Content-Type: text/plain\r\n\r\nok'
        else printf 'HTTP/1.0 500 Internal Server Error\r\n\r\n'
        fi
        END
        chmod +x cgi-bin/index.cgi
        trap exit TERM; httpd -f -p 8080 & wait $$!
    healthcheck:
      test: wget -qO /dev/null http://127.0.0.1:8080/health
      interval: 5s
    restart: always
    deploy:
      replicas: 2
      labels:
        kvorum.route: shop.example.com:8080

  db:
    image: shop:1
    pull_policy: never
    command:
      - sh
      - -c
      - |
        mkdir -p /www/cgi-bin && cd /www
        cat > cgi-bin/index.cgi <<'END'
        #!/bin/sh
        if printf '%4096s' row >> /data/rows
        then printf 'Content-Type: text/plain\r\n\r\n%8192s' rows
        else printf 'HTTP/1.0 500 Internal Server Error\r\n\r\n'
        fi
        END
        chmod +x cgi-bin/index.cgi
        trap exit TERM; httpd -f -p 5432 & wait $$!
    volumes: [data:/data]
    restart: always
    deploy:
      placement:
        constraints: [node.hostname == node-3]

volumes:
  data:
