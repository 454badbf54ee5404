using Akka.Actor;
using Akka.Event;
using Kv.Actors.Extensions;
using Kv.Actors.Model;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Makes an allocation fail in a heap of 128 MiB, in the way that the value of a change names.</summary>
public sealed class Exhauster : ReceiveActor
{
    public const string FailInMember = "member", FailInExtension = "extension", FillHeap = "heap", Waits = "the exhauster waits for an order";

    private static Link? _kept;

    public Exhauster(KvContext kv)
    {
        Receive<KvChanges>(changes => Obey(changes.Items[0].Value.ToString()));
        kv.Subscribe(Self, KeyRange.Prefix("order"));
        Context.GetLogger().Warning(Waits);
    }

    private static void Obey(string order)
    {
        switch (order)
        {
            case FailInExtension:
                GC.KeepAlive(new byte[1 << 30]);
                break;
            case FailInMember:
                new KvTxn().Put("key", new string('€', 30_000_000));               // the member's code needs three bytes for each character
                break;
            default:
                Fill();
                break;
        }
    }

    private static void Fill()
    {
        while (true)
        {
            try
            {
                _kept = new Link(_kept);
            }
            catch (OutOfMemoryException)
            {
                continue;                                      // the collector gives up before the heap is quite full
            }
        }
    }

    /// <summary>The smallest object, so that the heap has no room even for an exception.</summary>
    private sealed class Link(Link? next)
    {
        public Link? Next { get; } = next;
    }
}
