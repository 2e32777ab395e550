exec &>"$SCRATCH/accounts.out"
# has MACHINE VARIABLE=VALUE... expects exactly these settings for accounts, in alphabetical order.
has() {
	local settings
	settings=$(sed -nE 's/^DEMSD_(NO_|SIGN_IN_)/\1/p' "$SCRATCH/$1/etc/dems/frontend.conf" | sort | xargs)
	test "$settings" = "${*:2}"
}
# speaks MACHINE CODES expects this value of --languages.
speaks() { test "$(sed -n 's/^DEMSD_LANGUAGES=//p' "$SCRATCH/$1/etc/dems/frontend.conf" | xargs)" = "$2"; }
turn_on_mail() { ssh "root@$1" demsd setup --smtp "$SMTP" --mail-from tickets@example.org; }

# A new server gets its budget together with its mail server, and loses both together.
has first
prints '4000 .*quota' turn_on_mail first
has first SIGN_IN_BUDGET=4000
ssh root@first demsd setup --smtp ''
has first
ssh root@first demsd setup --no-account-limits --no-paid-holds=false
has first NO_ACCOUNT_LIMITS=true NO_PAID_HOLDS=false

# Languages need no mail server. Later runs of setup keep them, and so does a server that joins.
speaks first ''
prints 'Languages for guests: fr,en' ssh root@first demsd setup --languages FR-ca,en
speaks first fr,en

# A server that sends mail without that budget stays that way, and so does one that joins it.
turn_on_mail first
sed -i '/SIGN_IN_BUDGET/d' "$SCRATCH/first/etc/dems/frontend.conf"
ssh root@first demsd setup --city BRS=Bristol --zone Europe/London
has first NO_ACCOUNT_LIMITS=true NO_PAID_HOLDS=false
ssh root@first demsd invite | ssh root@second demsd join
turn_on_mail second
has second NO_ACCOUNT_LIMITS=true NO_PAID_HOLDS=false
speaks first fr,en
speaks second fr,en
prints 'Languages for guests: en.*Also run demsd setup .* --languages' ssh root@second demsd setup --languages ''
speaks second ''

# The advice for the other servers can be typed as it is.
prints 'Also run demsd setup .* --no-account-limits=false --no-paid-holds=true' \
	ssh root@second demsd setup --no-paid-holds --no-account-limits=false
sells_on second
