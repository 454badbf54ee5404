using Google.Protobuf;
using Kv.Actors.Events;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using CompareResult = Kv.Actors.Protos.Etcdserverpb.Compare.Types.CompareResult;
using CompareTarget = Kv.Actors.Protos.Etcdserverpb.Compare.Types.CompareTarget;

namespace Kv.Actors.Extensions;

/// <summary>Converts between a member's types and those that persistent actors and consumers share with the client.</summary>
internal static class EventStoreMessages
{
    public static TxnRequest RequestOf(EventStoreWrite write)
    {
        var request = new TxnRequest();
        foreach (var (key, revision) in write.Conditions)
        {
            request.Compare.Add(new Compare { Key = Wrap(key), Target = CompareTarget.Mod, Result = CompareResult.Equal, ModRevision = revision });
        }

        foreach (var (key, value) in write.Values)
        {
            request.Compare.Add(
                new Compare { Key = Wrap(key), Target = CompareTarget.Value, Result = CompareResult.Equal, Value = UnsafeByteOperations.UnsafeWrap(value) });
        }

        foreach (var (key, revision) in write.Created)
        {
            request.Compare.Add(new Compare { Key = Wrap(key), Target = CompareTarget.Create, Result = CompareResult.Equal, CreateRevision = revision });
        }

        if (write.MustBeEmpty is var (first, after))
        {
            request.Compare.Add(
                new Compare { Key = Wrap(first), RangeEnd = Wrap(after), Target = CompareTarget.Mod, Result = CompareResult.Equal, ModRevision = 0 });
        }

        foreach (var (from, end) in write.Deletes)
        {
            request.Success.Add(new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = Wrap(from), RangeEnd = Wrap(end ?? []) } });
        }

        foreach (var (key, value) in write.Puts)
        {
            request.Success.Add(new RequestOp { RequestPut = new PutRequest { Key = Wrap(key), Value = UnsafeByteOperations.UnsafeWrap(value) } });
        }

        return request;
    }

    public static int CountWithinLimit(ReadOnlySpan<KeyVersion?> versions)
    {
        var count = 0;
        for (var bytes = 0L; count < versions.Length && bytes < IEventStore.ReadBytes; count++)
        {
            bytes += versions[count]?.ValueLength ?? 0;
        }

        return count;
    }

    public static EventStoreEntry EntryOf(KeyVersion found, bool keysOnly = false) =>
        new(found.Key, keysOnly ? default : found.ReadValue(), found.ModRevision, found.CreateRevision);

    private static ByteString Wrap(byte[] bytes) => UnsafeByteOperations.UnsafeWrap(bytes);
}
