// Package childproc starts child processes. On Linux, the kernel signals them when this program dies, so that they do
// not outlive it.
package childproc
