using System.Globalization;

namespace Kv.Gateway.Config;

/// <summary>
/// Combines flags, environment, files and defaults, in that order of precedence. A YAML file (<c>--config-file</c>) replaces flags
/// and variables, as in etcd; the HOCON file has lower precedence than either.
/// </summary>
public static class ConfigSources
{
    /// <summary>Variable that selects the node in a HOCON file that configures several.</summary>
    public const string NodeVariable = "KV_NODE";

    /// <summary>Determines the action for a command line.</summary>
    /// <param name="arguments">Without the program's name.</param>
    /// <param name="environment">All variables.</param>
    /// <param name="readFile">Reads a file; throws <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/> if it cannot.</param>
    public static ConfigResult Resolve(
        IReadOnlyList<string> arguments,
        IReadOnlyDictionary<string, string> environment,
        Func<string, string> readFile) => Resolve(arguments, environment, readFile, image: null);

    /// <summary>Does the same for a process that may run in the container image.</summary>
    internal static ConfigResult Resolve(
        IReadOnlyList<string> arguments, IReadOnlyDictionary<string, string> environment, Func<string, string> readFile, ImagePaths? image)
    {
        var given = new Dictionary<EtcdFlag, string>();
        if (CommandLine.TryRead(arguments, given) is { } refused)
        {
            return refused;
        }

        if (AsksForHelp(given))
        {
            return new ConfigResult.Print(HelpFormatter.Help()) { IsHelp = true };
        }

        if (given.TryGetValue(EtcdFlags.Find("version")!, out var version) && FlagText.Bool(version) == true)
        {
            return new ConfigResult.Print(HelpFormatter.Version());
        }

        if (given.TryGetValue(EtcdFlags.Find(EtcdFlags.TryClusterFlag)!, out var members) && members != "0")
        {
            return PlanTrial(given, int.Parse(members, CultureInfo.InvariantCulture));
        }

        try
        {
            return Combine(given, new BitnamiVariables(environment, readFile), readFile, image);
        }
        catch (FormatException refusal)
        {
            return Refuse(refusal.Message);
        }
    }

    /// <exception cref="FormatException">The data directory is ambiguous.</exception>
    private static ConfigResult Combine(Dictionary<EtcdFlag, string> given, BitnamiVariables bitnami, Func<string, string> readFile, ImagePaths? image)
    {
        var environment = bitnami.Rest;
        var warnings = new List<ConfigWarning>();
        var hoconPath = Own(EtcdFlags.HoconFlag);
        var yamlPath = Own("config-file") ?? bitnami.ConfigFile ?? image?.ConfigFile;
        var chosen = new Dictionary<EtcdFlag, string>();
        if (ReadText(yamlPath, readFile, out var yamlText) is { } noYaml)
        {
            return Refuse(noYaml);
        }

        if (ReadText(hoconPath, readFile, out var hoconText) is { } noHocon)
        {
            return Refuse(noHocon);
        }

        warnings.AddRange([.. EncodingWarnings(yamlPath, yamlText), .. EncodingWarnings(hoconPath, hoconText)]);
        if (yamlPath is null)
        {
            foreach (var (flag, text) in given)
            {
                chosen[flag] = text;
            }
        }

        var problem = yamlPath is null
            ? ReadEnvironment(environment, chosen, warnings)
            : YamlConfigReader.TryRead(yamlPath, yamlText, chosen, warnings);
        if (problem is not null)
        {
            return Refuse(problem + ZooCfg.Advice(yamlText));
        }

        foreach (var (flag, text) in bitnami.Flags.Where(pair => yamlPath is not null || !given.ContainsKey(pair.Key)))
        {
            chosen[flag] = text;
        }

        // A file that the command line does not name must not move the data.
        if (yamlPath is not null && Own("config-file") is null && Own("data-dir") is { } dataDir)
        {
            var dataFlag = EtcdFlags.Find("data-dir")!;
            if (chosen.GetValueOrDefault(dataFlag) is { Length: > 0 } ofFile && ofFile.TrimEnd('/') != dataDir.TrimEnd('/'))
            {
                return Refuse($"{yamlPath} names the data directory {ofFile}, and ETCD_DATA_DIR or --data-dir names {dataDir}: remove one of them");
            }

            chosen[dataFlag] = dataDir;
        }

        if (Unsupported(chosen) is { } refusal)
        {
            return Refuse(refusal);
        }

        if (Contradiction(chosen) is { } contradiction)
        {
            return Refuse(contradiction);
        }

        warnings.AddRange(WithoutEffect(chosen));
        var named = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (flag, text) in chosen.OrderBy(p => p.Key.AliasOf is null))     // a flag's current name overrides its old name
        {
            named[flag.AliasOf ?? flag.Name] = FlagText.Canonical(flag, text);
        }

        if (FlagText.Bool(named.GetValueOrDefault("debug", "")) == true)
        {
            named["log-level"] = "debug";
        }

        var dataDirSource = SourceOfDataDir(chosen, given, hasYaml: yamlPath is not null);
        if (hoconPath is not null)
        {
            try
            {
                var lookup = OfNode(HoconFile.Read(hoconText), environment.GetValueOrDefault(NodeVariable), hoconPath);
                warnings.AddRange(HoconFile.Warnings(hoconPath, hoconText, environment.GetValueOrDefault(NodeVariable)));
                foreach (var flag in EtcdFlags.All.Where(f => f.HoconKey is not null && f.AliasOf is null && !named.ContainsKey(f.Name)))
                {
                    if (lookup(flag) is not { } text)
                    {
                        continue;
                    }

                    if (FlagText.Problem(flag, text) is { } wrong)
                    {
                        return Refuse($"{hoconPath}: invalid value \"{text}\" for {flag.HoconKey}: {wrong}");
                    }

                    named[flag.Name] = FlagText.Canonical(flag, text);
                }
            }
            catch (FormatException e)
            {
                return Refuse($"{hoconPath}: {e.Message}{ZooCfg.Advice(hoconText)}");
            }
        }

        // As in etcd, a YAML file may set the listen URLs and keep the default advertised URL.
        if (yamlPath is null && named.ContainsKey("listen-client-urls") && !named.ContainsKey("advertise-client-urls"))
        {
            return Refuse("--advertise-client-urls is required when --listen-client-urls is set explicitly");
        }

        if (yamlPath is null && EmptyProtections.Problem(named, given, environment) is { } empty)
        {
            return Refuse(empty);
        }

        var settings = new GivenSettings(new FlagValues(named), hoconText);
        if (image is not null)
        {
            named["data-dir"] = image.ChooseDataDir(OptionsBuilder.DataDirOf(settings.Flags), dataDirSource, settings.Flags.MemberName);
        }

        if (ProtocolRequestLimits.RaisedDefault(settings) is { } requestBytes)
        {
            named[ProtocolRequestLimits.Flag] = requestBytes.ToString(CultureInfo.InvariantCulture);
        }

        if (OptionsBuilder.Build(settings.Flags, hoconText, out var options) is { } mistake)
        {
            return Refuse(mistake);
        }

        if (bitnami.RootPassword is not null && options!.TakeOver is not null)
        {
            return Refuse($"{BitnamiVariables.Password} cannot be used with --take-over-from, which copies etcd's users: set it after the takeover");
        }

        options = options! with { RootPassword = bitnami.RootPassword, UntrimmedRootPassword = bitnami.UntrimmedRootPassword };
        if (given.TryGetValue(EtcdFlags.Find(EtcdFlags.SaveSnapshotFlag)!, out var file) && file.Length > 0)
        {
            return new ConfigResult.SaveSnapshot(options, file);
        }

        if (bitnami.UntrimmedRootPassword != bitnami.RootPassword)
        {
            warnings.Add(new ConfigWarning("ignoring the white space around the root password", "environment-variable", BitnamiVariables.Password));
        }

        warnings.AddRange(OptionsBuilder.TlsWarnings(named, options));
        warnings.AddRange(SettingConflicts.Warnings(settings, options));
        return new ConfigResult.Run(options, warnings);

        // The two files can be named by flag or variable even when a YAML file overrides all other flags.
        string? Own(string name)
        {
            var flag = EtcdFlags.Find(name)!;
            var text = given.TryGetValue(flag, out var value) ? value : environment.GetValueOrDefault(flag.EnvironmentName!);
            return string.IsNullOrEmpty(text) ? null : text;
        }
    }

    private static DataDirSource SourceOfDataDir(Dictionary<EtcdFlag, string> chosen, Dictionary<EtcdFlag, string> given, bool hasYaml)
    {
        var flag = EtcdFlags.Find("data-dir")!;
        if (string.IsNullOrEmpty(chosen.GetValueOrDefault(flag)))
        {
            return DataDirSource.Default;
        }

        return hasYaml || given.ContainsKey(flag) ? DataDirSource.Flag : DataDirSource.Variable;
    }

    /// <summary>Whether the flags of a command line include <c>--help</c> or <c>-h</c>.</summary>
    internal static bool AsksForHelp(Dictionary<EtcdFlag, string> given) =>
        given.Any(static pair => (pair.Key.AliasOf ?? pair.Key.Name) == "help" && FlagText.Bool(pair.Value) == true);

    /// <summary>
    /// Applies one node's section of a HOCON file that configures several nodes. When <c>KV_NODE</c> is NAME, values under <c>kv-nodes.NAME</c> override the
    /// others. This works only for keys that have a flag.
    /// </summary>
    /// <exception cref="FormatException">The file has no section for that node.</exception>
    private static Func<EtcdFlag, string?> OfNode(Func<EtcdFlag, string?> lookup, string? node, string file)
    {
        if (string.IsNullOrEmpty(node))
        {
            return lookup;
        }

        Func<EtcdFlag, string?> own = flag => lookup(flag with { HoconKey = $"kv-nodes.{node}.{flag.HoconKey!["kv.".Length..]}" });
        return EtcdFlags.All.Any(flag => flag.HoconKey is not null && own(flag) is not null)
            ? flag => own(flag) ?? lookup(flag)
            : throw new FormatException($"{NodeVariable} is \"{node}\", but {file} has no kv-nodes.{node}");
    }

    /// <summary>Reads a file, if one is named.</summary>
    /// <returns>Null, or why it could not be read.</returns>
    private static string? ReadText(string? path, Func<string, string> readFile, out string text)
    {
        text = "";
        if (path is null)
        {
            return null;
        }

        try
        {
            text = readFile(path);
            return null;
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return $"open {path}: no such file or directory";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"open {path}: {e.Message}";
        }
    }

    /// <summary>Not a refusal, because a member may already have its data under a misread name.</summary>
    private static IEnumerable<ConfigWarning> EncodingWarnings(string? path, string text) =>
        from line in text.Split('\n').Index()
        where line.Item.Split('#')[0].Contains('\uFFFD', StringComparison.Ordinal)
        select new ConfigWarning("a character in a configuration file is misread; save the file as UTF-8", "file", $"{path}, line {line.Index + 1}");

    private static string? ReadEnvironment(
        IReadOnlyDictionary<string, string> environment, Dictionary<EtcdFlag, string> chosen, List<ConfigWarning> warnings)
    {
        foreach (var (variable, text) in environment.OrderBy(v => v.Key, StringComparer.Ordinal))
        {
            if (EtcdFlags.FindEnvironment(variable) is not { } flag)
            {
                if (variable.StartsWith("ETCD_", StringComparison.Ordinal) && variable is not ("ETCD_VERSION" or "ETCD_HELP"))
                {
                    warnings.Add(new ConfigWarning("unrecognized environment variable", "environment-variable", variable));     // the value may be a secret
                }

                continue;
            }

            if (chosen.ContainsKey(flag))
            {
                warnings.Add(new ConfigWarning("environment variable is shadowed by corresponding command-line flag", "environment-variable", variable));
                continue;
            }

            if (text.Length == 0)
            {
                continue;                                        // an empty variable counts as unset, as in etcd
            }

            if (FlagText.Problem(flag, text) is { } wrong)
            {
                return $"invalid value \"{text}\" for {variable}: {wrong}";
            }

            chosen[flag] = text;
        }

        return null;
    }

    /// <summary>Finds the first flag that asks for something this release does not support; null if there is none.</summary>
    private static string? Unsupported(Dictionary<EtcdFlag, string> chosen)
    {
        foreach (var (flag, text) in chosen)
        {
            if (flag.Support != FlagSupport.Later || FlagText.Same(flag, text, flag.Default))
            {
                continue;
            }

            var standing = flag.Default.Length == 0 ? "unset" : $"'{flag.Default}'";
            return $"--{flag.Name} is not supported yet by this release: leave it {standing} (it would do: {flag.Help})";
        }

        return null;
    }

    /// <summary>Finds a flag that has different values under its old and current names; one value would be ignored silently.</summary>
    private static string? Contradiction(Dictionary<EtcdFlag, string> chosen) => chosen.Keys
        .Where(old => old.AliasOf is not (null or "help" or "log-outputs")
            && chosen.TryGetValue(EtcdFlags.Find(old.AliasOf)!, out var text) && !FlagText.Same(old, text, chosen[old]))
        .Select(static old => $"cannot set --{old.Name} and --{old.AliasOf} at the same time, please use --{old.AliasOf} only")
        .FirstOrDefault();

    /// <summary>Creates one warning for all flags that have no effect here and differ from their defaults.</summary>
    private static IEnumerable<ConfigWarning> WithoutEffect(Dictionary<EtcdFlag, string> chosen)
    {
        var idle = chosen
            .Where(static pair => pair.Key.Support == FlagSupport.Never && !FlagText.Same(pair.Key, pair.Value, pair.Key.Default))
            .Select(static pair => $"--{pair.Key.Name}={pair.Value}")
            .Concat(FeatureGates.WithoutEffect(chosen.GetValueOrDefault(EtcdFlags.Find("feature-gates")!, "")).Select(static gate => $"--feature-gates={gate}"))
            .Order(StringComparer.Ordinal)
            .ToList();
        return idle.Count == 0 ? [] : [new ConfigWarning("ignoring flags for parts of etcd that this service does not have", "flags", string.Join(' ', idle))];
    }

    private static ConfigResult PlanTrial(Dictionary<EtcdFlag, string> given, int members)
    {
        if (given.Keys.FirstOrDefault(static flag => LocalClusterPlan.Chosen.Contains(flag.Name)) is { } chosen)
        {
            return Refuse($"--{chosen.Name} cannot be used with --{EtcdFlags.TryClusterFlag}, which sets it for each member");
        }

        var own = (string[])[EtcdFlags.TryClusterFlag, EtcdFlags.TryClusterPortFlag, "data-dir"];
        var others = given.Where(pair => !own.Contains(pair.Key.Name)).Select(static pair => $"--{pair.Key.Name}={pair.Value}").ToList();
        var port = Find(EtcdFlags.TryClusterPortFlag) is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : 2379;
        return new ConfigResult.TryCluster(
            LocalClusterPlan.For(members, port, Find("data-dir") ?? "kv-cluster", others) with
            {
                HasPage = FlagText.Bool(Find("enable-ui") ?? "true") == true,
            });

        string? Find(string name) => given.GetValueOrDefault(EtcdFlags.Find(name)!);
    }

    private static ConfigResult.Refused Refuse(string text) => ConfigResult.Refused.Flags(text);
}
