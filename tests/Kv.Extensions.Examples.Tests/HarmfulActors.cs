using Akka.Actor;
using Kv.Actors.Extensions;
using Kv.Actors.Model;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Retains another 1 MiB every 40 ms.</summary>
public sealed class Hoarder : ReceiveActor, IWithTimers
{
    private readonly List<byte[]> _kept = [];

    public Hoarder() => Receive<string>(_ => _kept.Add(new byte[1 << 20]));

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Timers.StartPeriodicTimer("more", "more", TimeSpan.FromMilliseconds(40));
}

/// <summary>Throws in an <c>async void</c> method, where no caller can catch the exception.</summary>
public sealed class AsyncVoid : ReceiveActor
{
    public AsyncVoid() => Fail();

    private static async void Fail()
    {
        await Task.Yield();
        throw new InvalidOperationException("nobody awaits this");
    }
}

/// <summary>Throws on a thread of its own.</summary>
public sealed class Threaded : ReceiveActor
{
    public Threaded() => new Thread(static () => throw new InvalidOperationException("nobody joins this")).Start();
}

/// <summary>Writes forever, because it reacts to its own writes.</summary>
public sealed class Echo : ReceiveActor
{
    public Echo(KvContext kv)
    {
        ReceiveAsync<KvChanges>(changes => kv.CommitAsync(new KvTxn().Put("echo", $"{changes.Revision}")));
        kv.Subscribe(Self, KeyRange.All);
    }
}

/// <summary>Never gives its thread back.</summary>
public sealed class Endless : ReceiveActor
{
    public Endless() => Thread.Sleep(Timeout.Infinite);
}

/// <summary>Always has another message to handle. So has its child, which makes them more than one processor's share.</summary>
public sealed class Restless : ReceiveActor
{
    public Restless()
    {
        if (Self.Path.Name == nameof(Restless))
        {
            Context.ActorOf(Props.Create(() => new Restless()), "child");
        }

        Receive<long>(count => Self.Tell(count + 1));
        Self.Tell(0L);
    }
}
