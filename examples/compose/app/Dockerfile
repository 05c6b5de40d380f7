FROM node:22-alpine
RUN apk add --no-cache postgresql-client
COPY shop.cjs /usr/local/lib/shop.cjs
RUN ln -s /usr/local/lib/shop.cjs /usr/local/bin/shop
USER node
ENTRYPOINT ["shop"]
