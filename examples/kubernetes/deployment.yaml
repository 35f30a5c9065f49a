apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 3
  selector:
    matchLabels:
      app: shop
  strategy:
    rollingUpdate:
      # A new pod is ready before an old one leaves.
      maxSurge: 1
      maxUnavailable: 0
  template:
    metadata:
      labels:
        app: shop
    spec:
      # Nodes find each other through the database, and need no rights.
      automountServiceAccountToken: false
      # 5 s until no request comes, 9 s for the stop of the node, and a reserve.
      terminationGracePeriodSeconds: 20
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: shop
          image: shop
          ports:
            - name: http
              containerPort: 8080
            - name: cluster
              containerPort: 4369
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: CHARTMESH_SECRET
              valueFrom:
                secretKeyRef:
                  name: shop
                  key: cluster-secret
            - name: DATABASE_URL
              valueFrom:
                secretKeyRef:
                  name: shop
                  key: database-url
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 2
          livenessProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
