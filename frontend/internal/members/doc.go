// Package members knows the nodes of the cluster, its voters and its leader.
//
// It owns the connections to the nodes, their polls, and the View that follows from them. It also has what all
// parts need to ask the nodes: All, Queues, and the index that the front end has acknowledged. It never
// submits a command or a query, and never takes the voters from less than a majority.
//
// Between Start and Stop, one goroutine polls each node.
package members
