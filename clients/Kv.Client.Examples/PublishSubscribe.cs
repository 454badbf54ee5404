namespace Kv.Client.Examples;

/// <summary>A topic is a key, and each put to it is a message: <c>etcdctl put topics/news "it rains"</c>.</summary>
internal static class PublishSubscribe
{
    public static async Task RunAsync(string endpoint, CancellationToken stop)
    {
        await using var kv = new KvClient(endpoint);
        var joined = await kv.PutAsync("topics/news", $"process {Environment.ProcessId} listens", stop);

        await foreach (var message in kv.WatchAsync("topics/news", new KvWatchOptions { FromRevision = joined }, stop))
        {
            Console.WriteLine($"{message.Revision}: {message.Value}");       // store the revision to resume from here after a restart
        }
    }
}
