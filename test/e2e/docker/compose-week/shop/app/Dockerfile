FROM node:test
COPY shop /shop
ENTRYPOINT ["node", "/shop"]
