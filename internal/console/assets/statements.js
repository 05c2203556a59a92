// Check the file's size before the upload. If the server rejects a large file, the browser
// may show a connection error instead of the server's message.
document.getElementById("file")?.addEventListener("change", ({ target }) => {
  if (!(target instanceof HTMLInputElement)) return;
  target.setCustomValidity(target.files[0]?.size > Number(target.dataset.limit) ? target.dataset.tooLarge : "");
  target.reportValidity();
});
