{{- /* Slips that values.schema.json cannot see, or cannot explain. */}}
{{- $name := include "lockstep.name" . }}
{{- $address := printf "%s-64.%s-nodes.%s.svc:17001" $name $name .Release.Namespace }}
{{- if or (gt (len $name) 52) (gt (len $address) 127) }}
{{- fail (printf "the release's name is too long: %s may have 52 bytes, and the address %s may have 127" $name $address) }}
{{- end }}
{{- if not (regexMatch "^[a-z][-a-z0-9]*$" $name) }}
{{- fail (printf "%s cannot be the name of a Service: begin the release's name with a letter, and use no dots" $name) }}
{{- end }}

{{- if eq (toJson .Values.enabled) "false" }}
{{- fail "enabled is false, but that switches off only a dependency: give it a condition, such as lockstep.enabled, in your Chart.yaml" }}
{{- end }}

{{- $ports := dict "17001" "peers" }}
{{- range append (include "lockstep.ports" . | fromYamlArray) (dict "name" "dns" "port" (include "lockstep.option" (list . "dns-port"))) }}
{{- if hasKey $ports (toString .port) }}
{{- fail (printf "the ports %s and %s both have the number %v: change one in config" (get $ports (toString .port)) .name .port) }}
{{- end }}
{{- $_ := set $ports (toString .port) .name }}
{{- end }}

{{- if and .Values.tls.clientCertificates (eq .Values.tls.clients "disabled") }}
{{- fail "tls.clientCertificates needs a port with TLS: set tls.clients to optional or required" }}
{{- end }}

{{- $running := list }}
{{- range (dig "spec" "ports" list (lookup "v1" "Service" .Release.Namespace $name)) }}
{{- $running = append $running .name }}
{{- end }}
{{- if and (eq .Values.tls.clients "required") (has "clients" $running) (not (has "clients-tls" $running)) }}
{{- fail "this release serves its clients without TLS, and tls.clients=required, the default, would cut them off: set tls.clients to optional, move the clients to port 7443, and then to required; or set it to disabled" }}
{{- end }}

{{- range $user, $_ := .Values.users }}
{{- if eq $user "default" }}
{{- fail "users.default cannot be set, because the chart logs in as that user: its password is in auth.existingSecret" }}
{{- else if not (regexMatch "^[A-Za-z0-9_][-A-Za-z0-9_.@]*$" $user) }}
{{- fail (printf "users: the name %q may have only letters, digits and _ . @ -" $user) }}
{{- end }}
{{- end }}

{{- with .Values.backup }}
{{- if and (not .enabled) (or .remote .volume.existingClaim) }}
{{- fail "backup has a destination, but nothing would be saved: set backup.enabled to true, or remove the destination" }}
{{- else if and .remote (or (hasPrefix "rclone:" .remote) (contains "://" .remote) (not (contains ":" .remote))) }}
{{- fail (printf "backup.remote is %q: write it as REMOTE:PATH, such as s3:bucket/lockstep" .remote) }}
{{- else if and .remote (not .remoteSecret) (not (hasPrefix ":" .remote)) }}
{{- fail "backup.remote needs backup.remoteSecret, the Secret that tells rclone what that remote is" }}
{{- else if and .remoteSecret (not .remote) }}
{{- fail "backup.remoteSecret is set, but backup.remote is not: name the remote, as REMOTE:PATH" }}
{{- else if and .remote .volume.existingClaim }}
{{- fail "backup.remote and backup.volume.existingClaim are both set: choose one destination" }}
{{- end }}
{{- end }}

{{- $own := dict "requirepass" "use auth.existingSecret" "aclfile" "use users" "user" "use users" "zone" "use zones" }}
{{- range $key := list "tls-port" "tls-cluster" "tls-replication" "tls-auth-clients" "tls-cert-file" "tls-key-file" "tls-ca-cert-file" "tls-node-name" }}
{{- $_ := set $own $key "use tls" }}
{{- end }}
{{- range $key := list "id" "peers" "join" "init" "init-without" "replica" "data" "dir" "listen" "bind" "port" "peer-listen" "advertise" "http-port" "machine" }}
{{- $_ := set $own $key "the chart chooses it" }}
{{- end }}
{{- range $key, $_ := .Values.config }}
{{- if not (regexMatch "^[a-z][-a-z0-9_]*$" $key) }}
{{- fail (printf "config: %q is not the name of an option: write it in lower case, without leading dashes" $key) }}
{{- else if hasKey $own $key }}
{{- fail (printf "config.%s cannot be set: %s" $key (get $own $key)) }}
{{- end }}
{{- end }}
