{{- define "synod.checkSql" -}}
{{- if not .Values.sql.tokenSecret -}}
{{- fail "set sql.tokenSecret to a secret whose key `tokens` has the tokens of clients" -}}
{{- end -}}
{{- if not .Values.sql.adminTokenSecret -}}
{{- fail "set sql.adminTokenSecret to a secret whose key `token` has another token, for `synod admin`" -}}
{{- end -}}
{{- range $name, $value := dict "clients.requireCertificate" .Values.clients.requireCertificate "clusterToken" .Values.clusterToken "restore.revision" .Values.restore.revision -}}
{{- if $value -}}
{{- fail (printf "%s is only for the etcd server: remove it" $name) -}}
{{- end -}}
{{- end -}}
{{- range list "shutdownDelaySeconds" "shutdownTimeoutSeconds" -}}
{{- if not (regexMatch "^[0-9]+$" (toString (get $.Values.sql .))) -}}
{{- fail (printf "sql.%s must be a whole number" .) -}}
{{- end -}}
{{- end -}}
{{- range .Values.extraArgs -}}
{{- if hasPrefix "--shutdown-" (toString .) -}}
{{- fail (printf "the grace period would not cover %s: use sql.shutdownDelaySeconds and sql.shutdownTimeoutSeconds" .) -}}
{{- end -}}
{{- end -}}
{{- if and .Values.rescueClaim (not .Values.backup.volume) -}}
{{- fail "for the database, rescueClaim needs backup.volume, to which it saves" -}}
{{- end -}}
{{- $replicas := int .Values.replicas -}}
{{- $shrunkTo := int .Values.sql.shrunkTo -}}
{{- if and $shrunkTo (gt $replicas $shrunkTo) -}}
{{- fail "to add replicas, delete the claims of those that were removed, and clear sql.shrunkTo" -}}
{{- end -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "synod.name" .) -}}
{{- if and $replicas (lt $replicas (int .spec.replicas)) (ne $replicas $shrunkTo) -}}
{{- fail (printf "fewer pods could lose the majority: first remove %s-%d and all later ones with `synod admin URL remove-member`, and then also set sql.shrunkTo=%d" .metadata.name $replicas $replicas) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
A script that takes the arguments of `synod sql restore`. Only the first pod restores. The others are too few to form a
cluster without it, so they wait, and then join. It runs again whenever a pod is recreated.
*/}}
{{- define "synod.restoreSql" -}}
cd /var/lib/synod
source=another-pod
case $POD_NAME in *-0) source=$1 ;; esac
if [ -e data ]; then
  if [ -e restored-from ] && read -r earlier < restored-from && [ "$earlier" = "$source" ]; then exit 0; fi
  echo "Error: this volume has other data: clear restore.file, or install with another persistence.name" >&2
  exit 1
fi
echo "$source" > restored-from
if [ "$source" != another-pod ]; then
  rm -rf restoring
  synod sql restore "$@" --data-dir=restoring
  mv restoring data
fi
sync restored-from .
{{- end -}}
