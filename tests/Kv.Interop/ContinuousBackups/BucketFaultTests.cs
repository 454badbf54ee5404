using System.Security.Cryptography;
using System.Text.RegularExpressions;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.ContinuousBackups;

/// <summary>Tests real members with an S3 server that fails, and with a long listing.</summary>
[SystemTier(Suite.Operations)]
public sealed partial class BucketFaultTests
{
    [GeneratedRegex(@"\b[1-9]\d{3} log objects")]
    private static partial Regex OverOnePage { get; }

    [InteropFact("etcdctl", "curl", S3Server.Program)]
    public async Task Clients_are_served_while_the_bucket_is_down_hangs_or_refuses_the_credentials_and_the_upload_catches_up()
    {
        await using var cluster = await S3Cluster.StartAsync(members: 3, "kv.backup.continuous.upload-interval = 500ms");
        var s3 = cluster.S3;
        async Task<bool> AllFailAsync() => (await cluster.MetricAsync("failing")).Min() == 1;

        s3.Refuse();
        await WriteAsync(cluster, "down", count: 12);
        await cluster.UntilAsync("failures", AllFailAsync);
        var received = s3.BytesReceived;
        s3.Resume();
        await cluster.UntilAsync("a large upload", () => Task.FromResult(s3.BytesReceived > received + (1 << 20)));

        s3.Hang();
        await WriteAsync(cluster, "hanging", count: 3);
        await cluster.UntilAsync("a lag", async () => (await cluster.MetricAsync("lag_seconds")).Min() > 3);
        s3.Refuse();                                           // interrupts the requests that hang
        s3.Resume();
        await cluster.UploadedAsync();

        await s3.RestartWithSecretAsync("another");
        await WriteAsync(cluster, "refused", count: 3);
        await cluster.UntilAsync("failures", AllFailAsync);
        var refused = await cluster.BackupsAsync();
        Assert.Equal(1, refused.ExitCode);
        Assert.Contains("refuses the credentials", refused.Error, StringComparison.Ordinal);
        await s3.RestartWithSecretAsync(S3Server.SecretKey);
        await cluster.UploadedAsync();

        var before = await cluster.CtlAsync("get", "--prefix", "");
        await cluster.DestroyAsync();
        Assert.DoesNotContain("gap:", (await cluster.BackupsAsync("--verify")).Succeeded(), StringComparison.Ordinal);
        await cluster.LaunchAsync($"--restore-from={S3Cluster.Location}");
        Assert.True(before == await cluster.CtlAsync("get", "--prefix", ""), "the restored keys differ");
        foreach (var folder in (string[])["down", "hanging", "refused"])
        {
            var listed = await cluster.CtlAsync("get", "--prefix", $"{folder}/");
            Assert.All(listed.Trim().Split('\n').Chunk(2), static entry => TestValues.CheckText(entry[0], entry[1]));
        }

        var uploads = (await Command.RunAsync("curl", [
            "-fsS", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", $"{S3Server.AccessKey}:{S3Server.SecretKey}",
            "-H", $"x-amz-content-sha256: {Convert.ToHexStringLower(SHA256.HashData([]))}", $"{s3.Url}/{S3Server.Bucket}?uploads="])).Succeeded();
        Assert.Contains("<ListMultipartUploadsResult", uploads, StringComparison.Ordinal);
        Assert.DoesNotContain("<Upload>", uploads, StringComparison.Ordinal);
    }

    [InteropFact("etcdctl", S3Server.Program)]
    public async Task An_interrupted_export_or_verification_leaves_no_files()
    {
        await using var cluster = await S3Cluster.StartAsync(members: 1);
        var folder = Directory.CreateDirectory(Path.Combine(cluster.Folder, "out")).FullName;
        cluster.S3.Hang();
        foreach (var flag in (string[])[$"--export={folder}/latest.db", "--verify"])
        {
            // A shell that runs the tests in the background makes them ignore SIGINT.
            string[] arguments = ["--default-signal=INT", $"TMPDIR={folder}", .. cluster.BackupsCommand(flag)];
            await using var command = BackgroundProcess.Start("env", arguments, static _ => { });
            await cluster.UntilAsync("a scratch directory", () => Task.FromResult(Directory.GetDirectories(folder).Length > 0));
            const int Interrupt = 2;
            Assert.True(command.Signal(Interrupt));
            Assert.Equal(128 + Interrupt, await command.Ended.WaitAsync(TimeSpan.FromSeconds(10)));
            Assert.Empty(Directory.GetDirectories(folder).Concat(Directory.GetFiles(folder, "*.db")));
        }
    }

    /// <summary>A write that fills an eighth of the buffer is uploaded at once, so the objects arrive faster than the shortest interval allows.</summary>
    [InteropFact("etcdctl", S3Server.Program)]
    public async Task More_log_objects_than_one_page_of_a_listing_are_verified_and_restored()
    {
        const int Writes = 1050;
        await using var cluster = await S3Cluster.StartAsync(members: 1, "kv.backup.continuous { upload-interval = 100ms, buffer-bytes = 1MiB }");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var value = Convert.ToBase64String(new byte[132 << 10]);
        for (var i = 0; i < Writes; i++)
        {
            var before = (await cluster.MetricAsync("uploaded_bytes_total"))[0];
            using var put = new StringContent($$"""{"key":"aw==","value":"{{value}}"}""");
            using var answer = await http.PostAsync($"{cluster.Members[0].Url}/v3/kv/put", put);
            answer.EnsureSuccessStatusCode();
            await cluster.UntilAsync("an upload", async () => (await cluster.MetricAsync("uploaded_bytes_total"))[0] > before);
        }

        await cluster.UploadedAsync();
        await cluster.DestroyAsync();
        var verified = (await cluster.BackupsAsync("--verify")).Succeeded();
        Assert.Matches(OverOnePage, verified);
        Assert.Contains(" in 1 base,", verified, StringComparison.Ordinal);
        await cluster.LaunchAsync($"--restore-from={S3Cluster.Location}");
        Assert.Contains($"\"Version\" : {Writes}\n", await cluster.CtlAsync("get", "k", "--keys-only", "-w", "fields"), StringComparison.Ordinal);
    }

    /// <summary>Writes values of about 1 MB that do not compress well. Each must be acknowledged within etcdctl's time limit.</summary>
    private static async Task WriteAsync(S3Cluster cluster, string folder, int count)
    {
        for (var i = 0; i < count; i++)
        {
            (await cluster.TryCtlAsync(["put", $"{folder}/{i}"], TestValues.CreateText($"{folder}/{i}", 1_000_000))).Succeeded();
        }
    }
}
