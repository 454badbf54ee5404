namespace Kv.Client.Examples;

/// <summary>Instances of a service find each other: each has a key with a lease, and watches the keys of all instances.</summary>
internal static class ServiceDiscovery
{
    public static async Task RunAsync(string endpoint, CancellationToken stop)
    {
        await using var kv = new KvClient(endpoint);
        await using var lease = await kv.GrantLeaseAsync(TimeSpan.FromSeconds(5), stop);
        await kv.PutAsync($"services/orders/{lease.Id:x}", $"http://{Environment.MachineName}:{Environment.ProcessId}", lease, stop);

        await foreach (var change in kv.WatchAsync(KvRange.Prefix("services/orders/"), new KvWatchOptions { IncludeExisting = true }, stop))
        {
            Console.WriteLine(change.Kind switch
            {
                KvEventKind.Put => $"up    {change.Key}  {change.Value}",
                KvEventKind.Delete => $"down  {change.Key}",
                _ => "these instances are there:",
            });
        }
    }
}
