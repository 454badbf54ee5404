using Kv.Client.Locks;

namespace Kv.Client.Examples;

/// <summary>A lock that lets one process at a time do something: run the example twice. <c>etcdctl lock deploy</c> waits for the same lock.</summary>
internal static class DistributedLock
{
    public static async Task RunAsync(string endpoint, CancellationToken stop)
    {
        await using var kv = new KvClient(endpoint);
        var deploy = new KvLockProvider(kv).CreateLock("deploy");

        Console.WriteLine("waiting for the lock");
        await using var held = await deploy.AcquireAsync(cancellationToken: stop);
        Console.WriteLine($"got it, with fencing token {held.FencingToken}");

        // A write that only happens while this process holds the lock, even if it was paused in between.
        var outcome = await kv.Transaction().If(held.StillHeld).Then(KvOperation.Put("deployed", $"{held.FencingToken}")).CommitOnceAsync(stop);
        Console.WriteLine(outcome.Succeeded ? "deployed" : "lost the lock");
    }
}
