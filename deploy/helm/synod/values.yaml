# docs/etcd-server/deploying.md shows how to use these.

# etcd for the etcd server, or sql for the database. A release cannot change it.
product: etcd

# Only for the database.
sql:
  # Required: a secret whose key `tokens` has the tokens of clients, one on each line. A change needs no restart.
  tokenSecret: ""
  # Required: a secret whose key `token` has another token, for `synod admin`. After a change, restart the pods.
  adminTokenSecret: ""
  # A stopping pod keeps serving for the delay, and open transactions then have until the timeout. The grace period
  # is 15 s longer than their sum.
  shutdownDelaySeconds: 5
  shutdownTimeoutSeconds: 10
  # To lower `replicas`, remove the last pods with `synod admin URL remove-member`, and give the new number here too.
  shrunkTo: ""

image:
  # Required: where you have pushed the image of deploy/Dockerfile.
  repository: ""
  # The default is the chart's version.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# A change also restarts the pods, one at a time. Before you lower it, run `synod member shrink N`, or see sql.shrunkTo.
replicas: 3
clusterDomain: cluster.local
# This value and the next are only for the etcd server.
# Members with different tokens refuse each other, and each other's volumes. The default is the token of the running
# release, or else NAME.NAMESPACE. Volumes from the chart of 0.3.0 have synod-cluster.
clusterToken: ""
# Older revisions are compacted. With "0" none are, and the store grows until its disk is full.
keepHistory: 1h

# How members know each other. Exactly one of the two is required.
peers:
  # A secret with tls.crt, tls.key and ca.crt. The certificate is for server and client use, and has the names
  # NAME-peers.NAMESPACE.svc.cluster.local and *.NAME-peers.NAMESPACE.svc.cluster.local.
  tlsSecret: ""
  # A secret whose key `secret` has at least 16 characters.
  sharedSecret: ""

clients:
  # A secret with tls.crt, tls.key and ca.crt. The certificate has the names that clients use, such as
  # NAME.NAMESPACE.svc, and *.NAME-peers.NAMESPACE.svc.cluster.local. Without it, clients use no TLS.
  tlsSecret: ""
  # Only for the etcd server: clients need a certificate from that CA, and its common name is their user.
  requireCertificate: false

persistence:
  # The claims are named data-NAME-0 and so on. Install with another word to get new volumes and keep the old ones.
  name: data
  size: 8Gi
  storageClass: ""
  # A removed member cannot start again from its volume, so delete its claim after scaling down. Delete does that for
  # you, but then scaling to 0 deletes all data.
  whenScaled: Retain

backup:
  # Such as s3://bucket/prefix/. If it is set, backups go there instead of to the volume.
  url: ""
  # A secret whose keys become variables: AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION, AWS_ENDPOINT_URL.
  envSecret: ""
  # Public keys of age, for which backups are encrypted.
  recipients: []
  # A volume that all members can write to, such as {persistentVolumeClaim: {claimName: backups}} with ReadWriteMany.
  # User 10001 must be able to write there. Without it or a URL, there are no backups.
  volume: {}
  interval: 1h
  keep: 24
  # Such as 10s, to archive the log too. See docs/undo.md.
  logInterval: ""

# With replicas=0: the claim of a surviving member. A pod saves its data beside the backups, as CLAIM.snap, or as
# CLAIM.snap.age with backup.recipients. For the database, it saves to backup.volume.
rescueClaim: ""

# Creates the cluster from a backup, on empty volumes. Volumes that were restored from it stay as they are, and those with
# other data are refused. Clear it when the pods are ready: while it is set, no member can be added or replaced.
restore:
  # The name of a file in backup.volume, s3://bucket/key, or s3://bucket/prefix/ for the newest backup there.
  file: ""
  # For an encrypted backup: a secret whose key `identity` has the file from age-keygen. The members do not see it.
  identitySecret: ""
  # Only for the etcd server: an earlier revision in that backup; empty for its newest.
  revision: ""
  bumpRevision: "1000000000"

# Further flags of `synod serve` or `synod sql serve`, such as --log-level=debug.
extraArgs: []

resources:
  requests:
    cpu: 250m
    memory: 1Gi
  limits:
    memory: 1Gi

# A member answers no probe while it opens its store or waits for the others, and a restart would help with neither.
startupSeconds: 86400

# An existing account, for platforms that give its pods a web identity for the object store.
serviceAccountName: ""
podAnnotations: {}
podLabels: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
# The default prefers a different node for each member.
affinity: {}

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
