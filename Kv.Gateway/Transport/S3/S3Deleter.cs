using System.Net;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Kv.Persistence.Objects;

namespace Kv.Gateway.S3;

/// <summary>Deletes the objects of one bucket in batches, or singly once that has worked where a batch has not. Thread-safe.</summary>
internal sealed class S3Deleter(string bucket)
{
    private const int MaxKeysPerBatch = 1000;                  // S3's limit

    /// <summary>A busy cluster's log expires ten thousand objects at a time, which would take a quarter of an hour at 100 ms each.</summary>
    private const int MaxSingleDeletes = 8;

    private volatile bool _lacksBatches;

    /// <summary>The objects of a batch that still exist. Amazon reports success for a missing object, but not every server does.</summary>
    public static List<DeleteError> Remaining(DeleteObjectsException failure) => failure.Response.DeleteErrors.FindAll(static e => e.Code != "NoSuchKey");

    /// <summary>Deletes any number of keys, and stops at the first failure.</summary>
    public async Task<bool> DeleteAsync(S3Client client, List<string> keys, ObjectCall call)
    {
        foreach (var batch in keys.Chunk(MaxKeysPerBatch))
        {
            call.Continue();
            var deleting = _lacksBatches ? DeleteSinglyAsync(client, batch, call) : DeleteBatchAsync(client, batch, call);
            await deleting.ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>Google Cloud Storage answers 400, with more than one code.</summary>
    private static bool MayLackBatches(S3Refusal refusal) =>
        refusal is { Status: HttpStatusCode.BadRequest or HttpStatusCode.MethodNotAllowed or HttpStatusCode.NotImplemented, IsTemporary: false };

    private async Task DeleteBatchAsync(S3Client client, string[] keys, ObjectCall call)
    {
        var request = new DeleteObjectsRequest { BucketName = bucket, Objects = [.. keys.Select(static key => new KeyVersion { Key = key })], Quiet = true };
        try
        {
            await client.DeleteObjectsAsync(request, call.Abandoned).ConfigureAwait(false);
        }
        catch (DeleteObjectsException e) when (Remaining(e).Count == 0)
        {
            return;
        }
        catch (AmazonServiceException e) when (MayLackBatches(S3Refusal.Of(e)))
        {
            await DeleteSinglyAsync(client, keys, call).ConfigureAwait(false);
            _lacksBatches = true;
        }
    }

    private Task DeleteSinglyAsync(S3Client client, string[] keys, ObjectCall call) =>
        Parallel.ForEachAsync(keys, new ParallelOptions { MaxDegreeOfParallelism = MaxSingleDeletes }, (key, _) => DeleteOneAsync(client, key, call));

    private async ValueTask DeleteOneAsync(S3Client client, string key, ObjectCall call)
    {
        call.Continue();
        try
        {
            await client.DeleteObjectAsync(bucket, key, call.Abandoned).ConfigureAwait(false);
        }
        catch (AmazonS3Exception e) when (e.ErrorCode == "NoSuchKey")
        {
            return;
        }
    }
}
