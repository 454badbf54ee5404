using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Streams.Dsl;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Extensions;

/// <summary>Copies each key under <c>from/</c> to <c>to/</c>, by messages.</summary>
public sealed class Copier : ReceiveActor
{
    public Copier(KvContext kv)
    {
        ReceiveAsync<KvChanges>(async changes =>
        {
            var txn = new KvTxn();
            foreach (var change in changes.Items)
            {
                txn.Put($"to/{change.Key.ToString()["from/".Length..]}", $"{change.Previous?.Value}>{change.Value}");
            }

            Assert.True((await kv.CommitAsync(txn)).Succeeded);
        });
        kv.Subscribe(Self, KeyRange.Prefix("from/"), from: 1);
    }

    /// <summary>Throws, like code on a thread of its own.</summary>
    public static void Fail(string why) => throw new InvalidOperationException(why);
}

/// <summary>Throws at each change of <c>bad</c>, in a stream that is never awaited, and counts its starts in <c>starts</c>.</summary>
public sealed class Thrower : ReceiveActor
{
    public static readonly ConcurrentQueue<string> Starts = new();

    public Thrower(KvContext kv)
    {
        kv.Changes(KeyRange.One("bad"u8.ToArray())).RunForeach(static _ => throw new InvalidOperationException("bad is bad"), kv.Materializer);
        Starts.Enqueue(Self.Path.ToString());                  // last: a test writes the key once it sees this
    }
}

/// <summary>Runs its first stream when <c>go</c> changes, and writes <c>ran</c> after that.</summary>
public sealed class LateStreamer : ReceiveActor
{
    public LateStreamer(KvContext kv)
    {
        ReceiveAsync<KvChanges>(async _ =>
        {
            await kv.Changes(KeyRange.One("go"u8.ToArray()), from: 1).Take(1).RunWith(Sink.Ignore<KvUpdate>(), kv.Materializer);
            await kv.CommitAsync(new KvTxn().Put("ran", "1"));
        });
        kv.Subscribe(Self, KeyRange.One("go"u8.ToArray()), from: 1);
    }
}

/// <summary>Blocks its thread from the start, until <see cref="Release"/> is set.</summary>
public sealed class Blocker : ReceiveActor
{
    public static readonly ManualResetEventSlim Release = new();

    public Blocker() => Release.Wait();
}

/// <summary>Writes a hundred times at once for each change of <c>flood</c>, and waits for none of it.</summary>
public sealed class Flooder : ReceiveActor
{
    public Flooder(KvContext kv)
    {
        Receive<KvChanges>(changes =>
        {
            for (var i = 0; i < 100; i++)
            {
                _ = kv.CommitAsync(new KvTxn().Put($"flooded/{i}", $"{changes.Revision}"));
            }
        });
        kv.Subscribe(Self, KeyRange.One("flood"u8.ToArray()));
    }
}

/// <summary>Blocks at the first change of <c>slow/</c> until <see cref="Release"/> is set, and reports the notifications that follow.</summary>
public sealed class SlowReader : ReceiveActor
{
    public static readonly TaskCompletionSource Release = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public SlowReader(KvContext kv)
    {
        ReceiveAsync<KvChanges>(_ => Release.Task);
        ReceiveAsync<KvCompacted>(gap => kv.CommitAsync(new KvTxn().Put("gap", $"{gap.From} {gap.State.Count(KeyRange.Prefix("slow/"))}")));
        kv.Subscribe(Self, KeyRange.Prefix("slow/"));
    }
}

/// <summary>Throws what the runtime throws when a method is missing in another version of the service.</summary>
public sealed class Outdated : ReceiveActor
{
    public Outdated() => throw new MissingMethodException("Method not found: 'Kv.Actors.Extensions.KvContext.Vanished'.");
}

/// <summary>Holds a lease with a key on it while its member leads.</summary>
[RunsOnLeader]
public sealed class Holder : ReceiveActor
{
    public Holder(KvContext kv)
    {
        ReceiveAsync<KvLease>(lease => kv.CommitAsync(new KvTxn().Put("holder", kv.Clock.GetUtcNow().ToString("O"), lease.Id)));
        kv.HoldLeaseAsync(TimeSpan.FromSeconds(60)).PipeTo(Self);
    }
}

/// <summary>Is no actor.</summary>
public sealed class NoActor;

/// <summary>Has no usable constructor.</summary>
public sealed class Demanding : ReceiveActor
{
    public Demanding(string wish) => Receive<string>(_ => Sender.Tell(wish));
}
