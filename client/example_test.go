package client_test

import (
	"context"
	"fmt"
	"log"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"pentad.dev/pentad/client"
	"pentad.dev/pentad/crds/v1alpha1"
)

func ExampleResource_Update() {
	ctx := context.Background()
	c, err := client.FromKubeconfig("kubeconfig")
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	center, err := c.Centers().Get(ctx, "hz-a", metav1.GetOptions{})
	if err != nil {
		log.Fatal(err)
	}
	center.Spec.Phase = "Draining"
	if _, err := c.Centers().Update(ctx, center, metav1.UpdateOptions{}); err != nil {
		log.Fatal(err)
	}
}

func ExampleResource_Watch() {
	c, err := client.FromKubeconfig("kubeconfig")
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	w, err := c.Centers().Watch(context.Background(), metav1.ListOptions{})
	if err != nil {
		log.Fatal(err)
	}
	defer w.Stop()
	for event := range w.ResultChan() {
		if center, ok := event.Object.(*v1alpha1.Center); ok {
			fmt.Println(event.Type, center.Name, center.ResourceVersion)
		}
	}
}
