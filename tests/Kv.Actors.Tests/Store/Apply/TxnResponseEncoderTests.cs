using System.Buffers;
using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Apply;

/// <summary>Compares the responses that are encoded in parts with complete messages.</summary>
public sealed class TxnResponseEncoderTests
{
    [Fact]
    public void Random_transactions_have_the_bytes_of_their_complete_messages()
    {
        var deferred = Enumerable.Range(TestSeeds.First, 200).Sum(Compare);
        Assert.True(deferred > 200, $"only {deferred} responses had deferred keys");
    }

    private static int Compare(int seed)
    {
        var random = new RandomKv(seed);
        var whole = new KvApplier(new MvccStore(), new LeaseTable());
        var inParts = new KvApplier(new MvccStore(), new LeaseTable());
        var deferred = 0;
        for (var step = 0; step < 60; step++)
        {
            var put = random.Put();
            put.Value = ByteString.CopyFrom(new byte[random.Random.Next(1 << random.Random.Next(16))]);
            Assert.Equal(whole.Apply(put).Error, inParts.Apply(put).Error);
            var txn = random.Txn(whole.Store.CurrentRevision);
            if (RequestValidation.CheckTxn(txn) != KvError.None)
            {
                continue;
            }

            var inlineBytes = random.Random.Next(400);
            var expected = whole.Apply(txn);
            var encoded = RequestValidation.IsReadOnly(txn)
                ? KvApplier.ReadTxnEncoded(inParts.Store.Publish(), txn, inlineBytes)
                : inParts.ApplyEncoded(txn, inlineBytes: inlineBytes);
            Assert.Equal(expected.Error, encoded.Error);
            if (encoded.Ok)
            {
                Assert.True(expected.Value!.ToByteArray().SequenceEqual(Write(encoded.Value, random.Random)), $"seed {seed}, step {step}: {txn}");
                deferred += encoded.Value.IsComplete ? 0 : 1;
            }
        }

        return deferred;
    }

    private static byte[] Write(TxnResponseEncoder response, Random random)
    {
        var template = response.ToTemplate();
        var output = new ArrayBufferWriter<byte>();
        var (from, written) = (0, 0L);
        do
        {
            written += template.WritePart(output, ref from, random.Next(1, 200));
        }
        while (from < template.Keys);

        Assert.Equal((written, written), (response.Size(), output.WrittenCount));
        return output.WrittenSpan.ToArray();
    }
}
