# In a clone of chartmesh, until a registry has the package:
#   npm pack --pack-destination examples/kubernetes
#   docker build --tag shop examples/kubernetes
FROM node:26-slim
WORKDIR /app
COPY package.json chartmesh-*.tgz ./
RUN npm install --omit=dev --no-audit --no-fund
COPY shop.mjs ./
USER node
CMD ["node", "shop.mjs"]
