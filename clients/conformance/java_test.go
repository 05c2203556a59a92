//go:build slow && unix

package conformance_test

func listJavaTargets() []*target {
	return []*target{
		{name: "java", runtime: "java", pooled: true},
		{name: "java-legacy", runtime: "java", legacy: true},
	}
}
