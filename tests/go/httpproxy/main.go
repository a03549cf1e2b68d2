// Prints the proxy that Go chooses for each URL in the arguments, or an empty line for a direct connection.
// net/http uses golang.org/x/net/http/httpproxy for this, and so does kubectl.
package main

import (
	"fmt"
	"log"
	"net/http"
	"os"
)

func main() {
	for _, target := range os.Args[1:] {
		request, err := http.NewRequest("GET", target, nil)
		if err != nil {
			log.Fatal(err)
		}
		proxy, err := http.ProxyFromEnvironment(request)
		if err != nil {
			log.Fatal(err)
		}
		if proxy != nil {
			fmt.Print(proxy)
		}
		fmt.Println()
	}
}
