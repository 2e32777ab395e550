# Runs the commands of the table in docs/tour.md, and checks that each shows its part of the classic design.

declare -A shows=(
	["sequencer"]='Z +[0-9]+ +MTLC0001 bookEvent'
	["replica managers"]='readdition +n2'
	["city servers"]='OTWA130519.*TORM100519|TORM100519.*OTWA130519'
	["map of maps"]='TORM100519'
	["central repository"]='Toronto.*n1 .*fe1 '
	["UDP"]='"demsd"'
	["three strikes"]='STRIKES'
	["the logs"]='cart-2'
)

# shellcheck disable=SC2016 # the backquotes are Markdown
rows=$(sed -nE 's/^\| ([^|]+) \| [^|]+ \| `([^`]+)` \| `([^`]+)` \|$/\1|\2|\3/p' "$CHECKOUT/docs/tour.md")
test "$(wc -l <<<"$rows")" = "${#shows[@]}"

while IFS='|' read -r -u 3 part package command; do
	echo "$part: $command"
	compgen -G "$CHECKOUT/$package/*.go" >/dev/null
	eventually prints "${shows[$part]:?}" eval "$command"
done 3<<<"$rows"
