package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/model"
)

func ExampleNew() {
	ca, err := os.ReadFile("ca.pem")
	if err != nil {
		log.Fatal(err)
	}
	c, err := client.New(client.Config{
		Endpoint: "https://n1.example.com:8092",
		Others:   []string{"https://n2.example.com:8092", "https://n3.example.com:8092"},
		Token:    os.Getenv("THESEUS_TOKEN"),
		CA:       ca,
		Patience: 30 * time.Second,
	})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	var info model.Info
	if _, err := c.Read(context.Background(), "info", nil, &info); err != nil {
		log.Fatal(err)
	}
	fmt.Println(info.Version)
}

func ExampleClient_Stage() {
	c, stop := fakeMember()
	defer stop()

	pkg := strings.NewReader("the bytes of theseus-1.1.0.zip")
	blob, created, err := c.Stage(context.Background(), pkg, pkg.Size())
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(blob.Size, "bytes, created:", created)
	// Output: 30 bytes, created: true
}

func ExampleClient_Start() {
	c, stop := fakeMember(stagedState, workingState)
	defer stop()

	soak := 2 * time.Hour
	u, err := c.Start(context.Background(), client.RunOptions{Soak: &soak, OnFailure: model.OnFailureRollback})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s -> %s: %s\n", u.From, u.To, u.Status)
	// Output: 1.0.0 -> 1.1.0: working
}

func ExampleFollower_Run() {
	c, stop := fakeMember(workingState, finishedState)
	defer stop()

	u, err := client.Follower{
		Client:  c,
		Every:   100 * time.Millisecond,
		Silence: time.Minute,
		See:     func(u client.Upgrade) { fmt.Printf("%s, %d%%\n", u.Status, u.Progress) },
		Lost:    func(err error) { log.Print("retrying: ", err) },
	}.Run(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("outcome:", u.Outcome)
	// Output:
	// working, 33%
	// finished, 100%
	// outcome: soaking
}

func ExampleClient_Services() {
	c, stop := fakeMember()
	defer stop()

	services, err := c.Services(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	for _, s := range services {
		for _, m := range s.Members {
			fmt.Printf("%s %s on %s, healthy: %t\n", s.Name, m.Version, m.Name, m.Healthy)
		}
	}
	// Output:
	// etcd 3.5.16 on n1, healthy: true
	// etcd 3.5.16 on n2, healthy: false
}

func ExampleRefusal() {
	c, stop := fakeMember()
	defer stop()

	_, err := c.Upgrade(context.Background(), false)
	var refused *model.Error
	switch {
	case errors.As(err, &refused) && refused.Code == http.StatusNotFound:
		fmt.Println("nothing is staged")
	case err != nil:
		log.Fatal(err)
	}
	// Output: nothing is staged
}
