package kv

import (
	"fmt"
	"net/http"
	"time"
)

// The example of a migration adds a catalog of products. It pauses after each, so that its progress can be watched.
const (
	products     = 20
	productPause = 200 * time.Millisecond
)

func productKey(n int) string { return fmt.Sprintf("product-%02d", n) }

// addCatalog writes the products in order, and prints the figure that Theseus shows.
func (c config) addCatalog() error {
	for n := 1; n <= products; n++ {
		time.Sleep(productPause)
		if err := c.put(productKey(n), "in stock"); err != nil {
			return err
		}
		fmt.Println("progress", n, products)
	}
	return nil
}

// hasCatalog succeeds if the last product is there.
func (c config) hasCatalog() error { return c.do(http.MethodGet, "/keys/"+productKey(products), "") }
