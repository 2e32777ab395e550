package rest

// The tests that cover every route need a valid call and the roles of each.
func init() {
	validCalls["findAccounts"] = call{method: "POST", target: "/v1/import/accounts", user: "TORM2345", contentType: "text/plain",
		body: "zoe@example.org\n"}
	roleTable["findAccounts"] = "manager"
}
