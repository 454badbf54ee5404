using Kv.Testing;
using Kv.Testing.Network;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.ContinuousBackups;

/// <summary>Tests a real member with a bucket that behaves as providers do, and with the ways in which they are configured.</summary>
[SystemTier(Suite.Operations)]
public sealed class BucketProviderTests : IAsyncLifetime
{
    private const string Location = $"s3://{FakeBucket.Name}/kv";

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly KvServer _member = KvServer.PrepareAlone();
    private FakeBucket _bucket = null!;

    private string Folder => _member.Scratch;

    public async ValueTask InitializeAsync() => _bucket = await FakeBucket.StartAsync();

    public async ValueTask DisposeAsync()
    {
        await _member.DisposeAsync();
        await _bucket.DisposeAsync();
        _http.Dispose();
    }

    [Fact]
    public async Task A_bucket_that_requires_checksums_gets_a_base_and_the_log()
    {
        _bucket.Refuse = static request =>
            request.Kind == BucketRequestKind.Put && !request.Headers.ContainsKey("Content-MD5") ? new BucketError(400, "InvalidRequest") : null;

        await LaunchAsync([]);

        await WriteUntilAsync("a base and the log", () => Keys(".manifest").Count > 0 && Keys(".kvlog").Count > 0);
    }

    [Fact]
    public async Task A_new_access_key_is_used_however_its_file_is_replaced()
    {
        // The layout of a Kubernetes secret. All versions of the file have the same length and time.
        var file = $"{Folder}/secret/credentials";
        WriteSecretVersion("key1");
        WriteSecretVersion("key2");
        Directory.CreateSymbolicLink($"{Folder}/secret/..data", "..key1");
        File.CreateSymbolicLink(file, "..data/credentials");
        await LaunchAsync(["AWS_ACCESS_KEY_ID=", "AWS_SECRET_ACCESS_KEY=", $"AWS_SHARED_CREDENTIALS_FILE={file}"]);
        await UploadWithAsync("key1");

        Directory.CreateSymbolicLink($"{Folder}/secret/..data_tmp", "..key2");
        (await Command.RunAsync("mv", ["-T", $"{Folder}/secret/..data_tmp", $"{Folder}/secret/..data"])).Succeeded();
        await UploadWithAsync("key2");

        WriteCredentials($"{Folder}/secret/..key2/credentials", "key3");
        await UploadWithAsync("key3");

        WriteCredentials($"{file}.new", "key4");
        File.Move($"{file}.new", file, overwrite: true);
        await UploadWithAsync("key4");

        Directory.Move($"{Folder}/secret", $"{Folder}/old-secret");
        WriteCredentials(file, "key5");
        await UploadWithAsync("key5");
    }

    [Fact]
    public async Task Retention_deletes_singly_if_the_server_has_no_batch_delete()
    {
        _bucket.Refuse = static request => request.Kind == BucketRequestKind.DeleteMany ? new BucketError(400, "InvalidArgument") : null;
        await LaunchAsync([], "--backup-retention=1s");

        await WriteUntilAsync("a base", () => Keys(".manifest").Count > 0);
        var oldest = Keys(".manifest")[0];

        await WriteUntilAsync("the oldest base is deleted", () => !_bucket.Objects.ContainsKey(oldest));
    }

    [Fact]
    public async Task The_bucket_is_named_in_the_host_if_the_profile_or_the_environment_says_so()
    {
        // The bucket's server is also the proxy, so no host name is resolved.
        string[] endpoint = ["AWS_ENDPOINT_URL_S3=http://storage.invalid", $"http_proxy={_bucket.Url}"];
        _bucket.Refuse = static request => request.IsHostStyle ? null : new BucketError(403, "SecondLevelDomainForbidden");
        await File.WriteAllTextAsync($"{Folder}/config", "[profile backup]\ns3 =\n  addressing_style = virtual\n");
        await LaunchAsync([.. endpoint, $"AWS_CONFIG_FILE={Folder}/config", "AWS_PROFILE=backup"]);
        await WriteUntilAsync("a base and the log", () => Keys(".manifest").Count > 0 && Keys(".kvlog").Count > 0);
        await _member.KillAsync();

        var refused = await ListBackupsAsync(endpoint);
        var listed = await ListBackupsAsync([.. endpoint, "AWS_S3_ADDRESSING_STYLE=virtual"]);

        Assert.Contains("set AWS_S3_ADDRESSING_STYLE=virtual", refused.Error, StringComparison.Ordinal);
        var timeline = Keys(".manifest")[0].Split('/')[1];
        Assert.Contains(timeline, listed.Output, StringComparison.Ordinal);
    }

    private static void WriteCredentials(string path, string accessKey)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, $"[default]\naws_access_key_id = {accessKey}\naws_secret_access_key = secret\n");
        File.SetLastWriteTimeUtc(path, DateTime.UnixEpoch);
    }

    private void WriteSecretVersion(string accessKey) => WriteCredentials($"{Folder}/secret/..{accessKey}/credentials", accessKey);

    private async Task LaunchAsync(string[] variables, params string[] flags)
    {
        await File.WriteAllTextAsync($"{Folder}/kv.conf", "kv.backup.continuous.upload-interval = 100ms");
        _member.Launcher = [.. _bucket.Launcher, .. variables];
        _member.UseFlags([$"--backup-to={Location}", $"--hocon={Folder}/kv.conf", .. flags]);
        await _member.LaunchAsync();
    }

    private Task<CommandResult> ListBackupsAsync(string[] variables) =>
        Command.RunAsync("env", [.. _bucket.Launcher[1..], .. variables, KvServer.Host, KvServer.Assembly(), "backups", Location]);

    private List<string> Keys(string suffix) =>
        [.. _bucket.Objects.Keys.Where(key => key.EndsWith(suffix, StringComparison.Ordinal)).Order(StringComparer.Ordinal)];

    /// <summary>Revokes all other access keys, and waits for more of the log. One upload with an old key may still be under way.</summary>
    private Task UploadWithAsync(string accessKey)
    {
        _bucket.Refuse = request => request.AccessKey == accessKey ? null : new BucketError(403, "InvalidAccessKeyId");
        var before = Keys(".kvlog").Count;
        return WriteUntilAsync($"uploads with {accessKey}", () => Keys(".kvlog").Count > before + 1);
    }

    private Task WriteUntilAsync(string wanted, Func<bool> isSo) => Eventually.HoldsAsync(
        async () =>
        {
            using var put = new StringContent("""{"key":"aw==","value":"dg=="}""");
            using var answer = await _http.PostAsync($"{_member.Url}/v3/kv/put", put);
            answer.EnsureSuccessStatusCode();
            return isSo();
        },
        () => _member.LogTail(20),
        wanted);
}
