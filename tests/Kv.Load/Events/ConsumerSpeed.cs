using System.Diagnostics;
using Akka.Actor;
using Akka.Streams.Dsl;
using Kv.Actors.Settings;
using Kv.Client;
using Kv.Client.Akka;
using Kv.Load.Servers;
using Member = Kv.Actors.Extensions;

namespace Kv.Load.Events;

/// <summary>Measures how fast a consumer copies a backlog of changes, as a stream and as an extension. It needs a build with the .NET runtime.</summary>
/// <param name="Changes">Puts of 100 bytes, ten in each transaction.</param>
internal sealed record ConsumerSpeed(int Changes)
{
    private const int ValueBytes = 100;

    public async Task RunAsync(ServerKind kind, string dataRoot)
    {
        var settings = Path.GetTempFileName();
        await File.WriteAllTextAsync(settings, $"""
            kv.extension-dir = {HoconText.Quote(AppContext.BaseDirectory)}
            kv.extensions = ["{typeof(CopyExtension).FullName}, Kv.Load"]
            """);
        using var cluster = await StartedServer.StartAsync(kind with { Arguments = [.. kind.Arguments, $"--hocon={settings}"] }, dataRoot, members: 3);
        File.Delete(settings);
        await using var kv = new KvClient([.. cluster.Clients.Select(static member => $"http://{member}")]);
        await Parallel.ForEachAsync(Enumerable.Range(0, Changes).Chunk(10), new ParallelOptions { MaxDegreeOfParallelism = 64 }, async (numbers, cancel) =>
            await kv.Transaction().Then([.. numbers.Select(static i => KvOperation.Put($"in/{i:D9}", ValueOf(i)))]).CommitAsync(cancel));

        using var system = ActorSystem.Create("load", "akka.loglevel = WARNING");
        Console.WriteLine("| consumer | changes a second |\n|---|---|");
        await MeasureAsync(kv, "stream", () => KvSource.Consume(kv, "stream", KvRange.Prefix("in/")).Take(Changes)
            .RunWith(KvSink.Commit(static (change, context) => context.Put($"stream/{change.Key}", change.Value)), system));
        await MeasureAsync(kv, "extension", () => kv.PutAsync(CopyExtension.StartKey, ""));
    }

    private static string ValueOf(int number) => $"{number}".PadRight(ValueBytes, (char)('a' + (number % 26)));

    private async Task MeasureAsync(KvClient kv, string name, Func<Task> start)
    {
        var clock = Stopwatch.StartNew();
        await start();
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        while (await kv.CountAsync(KvRange.Prefix($"{name}/")) < Changes)
        {
            await pace.WaitForNextTickAsync();
        }

        var rate = Changes / clock.Elapsed.TotalSeconds;
        var intact = await kv.ReadAllAsync(KvRange.Prefix($"{name}/")).Where(static (copy, i) => copy.Version == 1 && copy.Value == ValueOf(i)).CountAsync();
        Console.WriteLine(intact == Changes
            ? FormattableString.Invariant($"| {name} | {rate:0} |")
            : throw new InvalidOperationException($"Only {intact} of {Changes} copies are right."));
    }
}

/// <summary>Copies the changes of <see cref="ConsumerSpeed"/>, once a key says so.</summary>
public sealed class CopyExtension : ReceiveActor
{
    internal const string StartKey = "start";

    /// <summary>Waits for that key.</summary>
    public CopyExtension(Member.KvContext kv)
    {
        ArgumentNullException.ThrowIfNull(kv);
        Receive<Member.KvChanges>(_ =>
            kv.Consume("extension", Actors.Model.KeyRange.Prefix("in/"), static (change, context) => context.Put($"extension/{change.Key}", change.Value)));
        kv.Subscribe(Self, Actors.Model.KeyRange.Prefix(StartKey));
    }
}
